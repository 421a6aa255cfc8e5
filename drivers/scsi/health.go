package scsi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"ringo/drivers/diskio"
	"ringo/storage/block"
)

const opLogSense = 0x4d // Linux: LOG_SENSE

// Log pages.
const (
	logSupported  = 0x00
	logWrites     = 0x02
	logReads      = 0x03
	logStartStop  = 0x0e
	logSolidState = 0x11
	logScans      = 0x15
	logExceptions = 0x2f
)

// Informational exceptions.
const (
	ascWarning           = 0x0b
	ascqTemperature      = 0x01
	ascFailurePrediction = 0x5d
)

// LogBytes is how much of a log page is read.
const LogBytes = diskio.QueryBytes

// LogSense returns the command that reads the cumulative values of a log page.
func LogSense(page uint8) CDB {
	const cumulative = 1 << 6
	return CDB{opLogSense, 2: cumulative | page, 7: LogBytes >> 8, 8: LogBytes & 0xff}
}

// ReadHealth interprets a unit's log pages. logSense returns LogBytes of one, padded with zeros. An adapter
// translates these pages for a SATA disk.
func ReadHealth(logSense func(page uint8) ([]byte, error)) (h block.Health, err error) {
	read := func(page uint8) ([]byte, error) {
		b, err := logSense(page)
		if err != nil {
			return nil, err
		}
		if b[0]&0x3f != page {
			return nil, block.ErrUnsupported
		}
		return b[4:min(len(b), 4+int(binary.BigEndian.Uint16(b[2:])))], nil
	}
	pages, err := read(logSupported)
	if err != nil {
		return h, err
	}
	if !slices.Contains(pages, logExceptions) {
		return h, block.ErrUnsupported
	}
	b, err := read(logExceptions)
	if err != nil {
		return h, err
	}
	if p := parameter(b, 0); len(p) >= 2 {
		h.Temperature = p[0] == ascWarning && p[1] == ascqTemperature
		if p[0] == ascFailurePrediction {
			h.Failure = fmt.Sprintf("a failure prediction threshold is exceeded (SCSI code %02X/%02X)", p[0], p[1])
		}
		if len(p) >= 3 && p[2] != 0xff && p[2] != 0 {
			h.Report(block.AttrTemperature, uint64(p[2]))
		}
	}
	if slices.Contains(pages, logSolidState) {
		b, _ := read(logSolidState) // the verdict counts without it
		if p := parameter(b, 1); len(p) >= 4 {
			h.Wear = int(p[3])
			h.Report(block.AttrWear, uint64(p[3]))
		}
	}
	for _, c := range counters {
		if !slices.Contains(pages, c.page) {
			continue
		}
		b, err := read(c.page)
		if err != nil && !errors.Is(err, block.ErrUnsupported) {
			break // each page that hangs costs a reset
		}
		if p := parameter(b, c.code); len(p) > 0 {
			n := uint64(0)
			for _, x := range p[:min(len(p), c.bytes)] {
				n = n<<8 | uint64(x)
			}
			h.Report(c.name, n/c.divisor)
			if c.page == logWrites || c.page == logReads {
				h.MediaErrors += n
			}
		}
	}
	return h, nil
}

// counters lists the log parameters whose values begin with a number.
var counters = []struct {
	name    string
	page    uint8
	code    uint16
	bytes   int // at most
	divisor uint64
}{
	{block.AttrHours, logScans, 0, 4, 60}, {"start-stop-cycles", logStartStop, 4, 4, 1},
	{"uncorrected-reads", logReads, 6, 8, 1}, {"uncorrected-writes", logWrites, 6, 8, 1},
}

// parameter returns the value of a log parameter, or nil.
func parameter(b []byte, code uint16) []byte {
	for ; len(b) >= 4 && len(b) >= 4+int(b[3]); b = b[4+int(b[3]):] {
		if binary.BigEndian.Uint16(b) == code {
			return b[4 : 4+int(b[3])]
		}
	}
	return nil
}

// queryLog is added to a log page for the code of diskio.Disk.Query, which is never 0.
const queryLog = 0x80

// Health implements block.HealthReader. A unit reports a lost write once, to whichever command comes next.
// If that is one of these, the disk counts as failed from then on.
func (d *Disk) Health() (block.Health, error) {
	h, err := ReadHealth(func(page uint8) ([]byte, error) {
		b, err := d.Query(queryLog | page)
		if errors.Is(err, errDeferred) {
			d.lostWrite.Store(true)
		}
		return b, err
	})
	if d.lostWrite.Load() {
		h.Failure, err = "it has lost a write that was in its cache", nil
	}
	return h, err
}
