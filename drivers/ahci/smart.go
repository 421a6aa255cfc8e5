package ahci

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"ringo/drivers/diskio"
	"ringo/storage/block"
)

// Codes of diskio.Disk.Query.
const (
	queryStatus = iota + 1
	queryAttributes
	queryLogDirectory
	querySolidState
)

const (
	ataSMART      = 0xb0 // Linux: ATA_CMD_SMART
	smartReadData = 0xd0 // Linux: ATA_SMART_READ_VALUES
	smartStatus   = 0xda // RETURN STATUS; Linux: none

	// LBA 23:8 of a SMART command, and of the answer to RETURN STATUS if a threshold is exceeded.
	smartKey      = 0xc24f // Linux: none
	smartExceeded = 0x2cf4 // Linux: none

	logStatistics  = 0x04 // Linux: none
	pageSolidState = 0x07 // Linux: none

	// registerFISAt is where the adapter stores the disk's last Register FIS.
	registerFISAt = fisAt + 0x40
)

// The attributes whose meaning the vendors share.
const (
	attributeUncorrected = 187
	attributePending     = 197
	attributeOffline     = 198
)

// attributes names the common SMART attributes. Only the low bytes of a raw value hold the count or the temperature.
var attributes = map[uint8]struct {
	name  string
	bytes int
}{
	4: {"start-stop-cycles", 4}, 5: {"reallocated-sectors", 2}, 9: {block.AttrHours, 3}, 10: {"spin-retries", 2}, 12: {block.AttrPowerCycles, 4},
	184: {"end-to-end-errors", 2}, attributeUncorrected: {block.AttrMediaErrors, 2}, 188: {"command-timeouts", 2},
	190: {"airflow-temperature-celsius", 1}, 192: {block.AttrUnsafeShutdowns, 4}, 193: {"load-cycles", 4}, 194: {block.AttrTemperature, 1},
	196: {"reallocation-events", 2}, attributePending: {"pending-sectors", 2}, attributeOffline: {"offline-uncorrectable-sectors", 2},
	199: {"crc-errors", 4},
}

// parseAttribute reads one entry of the table of attributes. vendors says that the disk gives this attribute a meaning
// of its own.
func parseAttribute(entry []byte, vendors bool) block.Attribute {
	const rawBytes = 6
	a, known := attributes[entry[0]]
	if !known || vendors {
		a.name, a.bytes = fmt.Sprint("attribute-", entry[0]), rawBytes
	}
	var raw [8]byte
	copy(raw[:a.bytes], entry[5:])
	return block.Attribute{Name: a.name, Value: binary.LittleEndian.Uint64(raw[:]), ID: entry[0], Normalized: entry[3], Worst: entry[4]}
}

// statusQuery is a RETURN STATUS in flight. Its result is in the disk's registers, not in data.
type statusQuery struct {
	slot int
	data []byte // nil if there is none
}

// fillQuery writes a command that runs alone, so that no other overwrites the registers that it returns.
func (p *port) fillQuery(slot int, c *diskio.Command) {
	p.alone |= 1 << slot
	switch c.Query {
	case queryStatus:
		fis := p.command(slot, ataSMART, nil, false)
		place(fis, smartKey<<8)
		fis[3], p.status = smartStatus, statusQuery{slot, c.Data}
	case queryAttributes:
		fis := p.command(slot, ataSMART, c.Segments, false)
		place(fis, smartKey<<8)
		fis[3], fis[12] = smartReadData, 1
	case queryLogDirectory:
		p.command(slot, ataReadLog, c.Segments, false)[12] = 1
	case querySolidState:
		fis := p.command(slot, ataReadLog, c.Segments, false)
		fis[4], fis[5], fis[12] = logStatistics, pageSolidState, 1
	}
}

// Health implements block.HealthReader.
func (d *Disk) Health() (h block.Health, err error) {
	d.reading.Lock()
	defer d.reading.Unlock()
	if word(d.id, 82)&word(d.id, 85)&1 == 0 { // SMART is supported and enabled
		return h, block.ErrUnsupported
	}
	b, err := d.Query(queryStatus)
	if err != nil {
		return h, err
	}
	if binary.LittleEndian.Uint16(b) == smartExceeded {
		h.Failure = "a SMART threshold is exceeded"
	}
	// A verdict counts although the disk refuses the details, which are optional. They are not asked for again.
	if !d.noAttributes {
		err = d.readAttributes(&h)
		d.noAttributes = errors.Is(err, block.ErrUnsupported)
	}
	if !d.noStatistics && (err == nil || d.noAttributes) {
		err = d.readWear(&h)
		d.noStatistics = errors.Is(err, block.ErrUnsupported)
	}
	if h.Failure != "" || errors.Is(err, block.ErrUnsupported) {
		return h, nil
	}
	return h, err
}

func (d *Disk) readAttributes(h *block.Health) error {
	const first, size, count = 2, 12, 30
	b, err := d.Query(queryAttributes)
	if err != nil {
		return err
	}
	quirks := quirksOf(d.id)
	for i := range count {
		a := b[first+i*size:]
		if a[0] == 0 || slices.ContainsFunc(h.Attributes, func(o block.Attribute) bool { return o.ID == a[0] }) {
			continue
		}
		vendors := a[0] == attributePending && quirks&vendor197 != 0 || a[0] == attributeOffline && quirks&vendor198 != 0
		h.Attributes = append(h.Attributes, parseAttribute(a, vendors))
		if vendors {
			continue
		}
		raw := uint64(binary.LittleEndian.Uint16(a[5:])) // some vendors use the upper bytes for other counts
		switch a[0] {
		case attributePending, attributeOffline:
			h.Unreadable = max(h.Unreadable, raw)
		case attributeUncorrected:
			h.MediaErrors = raw
		}
	}
	return nil
}

// readWear reads an SSD's endurance indicator from the device statistics.
func (d *Disk) readWear(h *block.Health) error {
	const hasLogs, nonRotating, supportedAndValid = 1 << 5, 1, 0xc0
	if word(d.id, 84)&hasLogs == 0 || word(d.id, 217) != nonRotating || quirksOf(d.id)&noLogDirectory != 0 {
		return nil
	}
	b, err := d.Query(queryLogDirectory)
	if err != nil || word(b, logStatistics) <= pageSolidState {
		return err
	}
	if b, err = d.Query(querySolidState); err == nil && b[2] == pageSolidState && b[15]&supportedAndValid == supportedAndValid {
		h.Wear = int(b[8])
		h.Report(block.AttrWear, uint64(b[8]))
	}
	return err
}
