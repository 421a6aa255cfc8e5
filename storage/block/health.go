package block

// Health is what a disk's self-monitoring (SMART) reports. What the disk does not report is zero.
type Health struct {
	Failure     string // why the disk has failed or predicts that it will; empty if it has passed
	Temperature bool   // it is outside its range
	Wear        int    // percent of the rated endurance that is used; may exceed 100
	Unreadable  uint64 // sectors that cannot be read now
	MediaErrors uint64 // unrecovered errors in the disk's life
}

// HealthReader is a Disk that may have SMART data. Health waits for the disk, and returns ErrUnsupported if
// it has none.
type HealthReader interface {
	Health() (Health, error)
}
