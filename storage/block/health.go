package block

// Health is what a disk's self-monitoring (SMART) reports. What the disk does not report is zero.
type Health struct {
	Failure     string // why the disk has failed or predicts that it will; empty if it has passed
	Temperature bool   // it is outside its range
	Wear        int    // percent of the rated endurance that is used; may exceed 100
	Unreadable  uint64 // sectors that cannot be read now
	MediaErrors uint64 // unrecovered errors in the disk's life
	Attributes  []Attribute
}

// Attribute is one value of a disk's SMART data.
type Attribute struct {
	Name  string // one of the constants, where the value has that meaning and unit
	Value uint64
	// ID, Normalized and Worst are set only for an ATA attribute.
	ID, Normalized, Worst uint8
}

// The attributes that several kinds of disks have.
const (
	AttrTemperature     = "temperature-celsius"
	AttrHours           = "power-on-hours"
	AttrPowerCycles     = "power-cycles"
	AttrUnsafeShutdowns = "unsafe-shutdowns"
	AttrWear            = "wear-percent"
	AttrMediaErrors     = "media-errors"
)

// Report appends an attribute.
func (h *Health) Report(name string, value uint64) {
	h.Attributes = append(h.Attributes, Attribute{Name: name, Value: value})
}

// HealthReader is a Disk that may have SMART data. Health waits for the disk, and returns ErrUnsupported if
// it has none.
type HealthReader interface {
	Health() (Health, error)
}
