package scsi

import (
	"errors"
	"fmt"

	"ringo/drivers/diskio"
	"ringo/storage/block"
)

// Status codes.
const (
	StatusGood           = 0x00 // Linux: SAM_STAT_GOOD
	StatusCheckCondition = 0x02 // Linux: SAM_STAT_CHECK_CONDITION
	statusBusy           = 0x08 // Linux: SAM_STAT_BUSY
	statusConflict       = 0x18 // Linux: SAM_STAT_RESERVATION_CONFLICT
	statusTaskSetFull    = 0x28 // Linux: SAM_STAT_TASK_SET_FULL
)

// Sense keys.
const (
	keyRecovered      = 1 // Linux: RECOVERED_ERROR
	keyNotReady       = 2 // Linux: NOT_READY
	keyMediumError    = 3 // Linux: MEDIUM_ERROR
	keyHardwareError  = 4 // Linux: HARDWARE_ERROR
	keyIllegalRequest = 5 // Linux: ILLEGAL_REQUEST
	keyUnitAttention  = 6 // Linux: UNIT_ATTENTION
	keyDataProtect    = 7 // Linux: DATA_PROTECT
)

// Additional sense codes, and qualifiers of the code above them.
const (
	ascNotReady       = 0x04
	ascqNeedsStart    = 0x02
	ascqNeedsOperator = 0x03
	ascqStandby       = 0x0b
	ascqUnavailable   = 0x0c
	ascInvalidOpcode  = 0x20
	ascOutOfRange     = 0x21
	ascInvalidField   = 0x24
	ascNoSuchLUN      = 0x25
	ascWriteProtected = 0x27
	ascqNoSpace       = 0x07
	ascMediumChanged  = 0x28
	ascReset          = 0x29
	ascqPowerOn       = 0x01
	ascParameters     = 0x2a
	ascqModes         = 0x01
	ascNoMedium       = 0x3a
	ascTargetChanged  = 0x3f
)

// Conditions that errors.Is finds in the error of a command, beside those of storage/block.
var (
	ErrNoMedium      = errors.New("no medium")
	ErrMediumChanged = errors.New("the medium may have changed")
	ErrStopped       = errors.New("the unit is stopped")
	ErrStandby       = fmt.Errorf("the target port is in standby or unavailable; %w", diskio.ErrAgain)
)

// errDeferred is part of the error of a command that learns of an earlier write's failure.
var errDeferred = errors.New("deferred")

// ErrNoTarget is an adapter's error for a command to an address without a device.
var ErrNoTarget = fmt.Errorf("%w: no SCSI target at this address", block.ErrGone)

// Result returns the error of a command that the logical unit has ended with a status, and with
// sense data if that is CHECK CONDITION. It wraps diskio.ErrAgain or diskio.ErrBusy if the
// command may be repeated.
func Result(cdb *CDB, status byte, data []byte) error {
	switch status {
	case StatusGood:
		return nil
	case StatusCheckCondition:
	case statusBusy, statusTaskSetFull:
		return fmt.Errorf("%w: SCSI status %#02x; %w", block.ErrMedium, status, diskio.ErrBusy)
	case statusConflict:
		if cdb[0] == opTestUnitReady { // the unit is there, and another host has reserved it for now
			return nil
		}
		return fmt.Errorf("%w: SCSI reservation conflict", block.ErrMedium)
	default:
		return fmt.Errorf("%w: SCSI status %#02x; %w", block.ErrMedium, status, diskio.ErrAgain)
	}
	s, ok := parseSense(data)
	switch {
	case !ok:
		return fmt.Errorf("%w: SCSI check condition without sense data; %w", block.ErrMedium, diskio.ErrAgain)
	case s.deferred && s.key == keyRecovered: // this command was not executed
		return fmt.Errorf("%w: deferred %v; %w", block.ErrMedium, s, diskio.ErrAgain)
	case s.deferred: // an earlier write is lost, which a retry would hide
		return fmt.Errorf("%w: %w %v", block.ErrMedium, errDeferred, s)
	case s.key == keyRecovered:
		return nil
	case cdb[0] == opTestUnitReady && s.key == keyHardwareError:
		return nil // as in Linux, the next command decides: some adapters fail this one alone
	case cdb[0] == opSynchronizeCache && s.key == keyIllegalRequest && (s.asc == ascInvalidOpcode || s.asc == ascInvalidField):
		return nil // the unit has no cache that could be flushed
	}
	kind, detail := s.classify()
	if detail == nil {
		return fmt.Errorf("%w: %v", kind, s)
	}
	return fmt.Errorf("%w: %v; %w", kind, s, detail)
}

// Event is what a command's sense data say about the logical unit itself.
type Event struct {
	// Changed says that what Probe has returned may be out of date, the unit's identity included.
	Changed bool
	PowerOn bool
	// Deferred says that an earlier write, which had gone to the cache, has failed.
	Deferred bool
}

// EventOf returns the event of a status and its sense data.
func EventOf(status byte, data []byte) (e Event) {
	s, ok := parseSense(data)
	if status != StatusCheckCondition || !ok {
		return e
	}
	if s.key == keyUnitAttention {
		e.Changed = s.asc == ascMediumChanged || s.asc == ascReset || s.asc == ascTargetChanged || s.asc == ascParameters && s.ascq == ascqModes
		e.PowerOn = s.asc == ascReset && s.ascq == ascqPowerOn
	}
	e.Deferred = s.deferred && s.key != keyRecovered
	return e
}

// sense is the essence of sense data.
type sense struct {
	key, asc, ascq byte
	deferred       bool
}

func (s sense) String() string {
	return fmt.Sprintf("SCSI sense key %X, code %02X/%02X", s.key, s.asc, s.ascq)
}

// parseSense reads the fixed and the descriptor format.
func parseSense(data []byte) (s sense, ok bool) {
	var b [14]byte
	n := copy(b[:], data)
	switch format := b[0] & 0x7f; format {
	case 0x70, 0x71:
		return sense{b[2] & 0xf, b[12], b[13], format == 0x71}, n > 2
	case 0x72, 0x73:
		return sense{b[1] & 0xf, b[2], b[3], format == 0x73}, n > 1
	}
	return s, false
}

var errChanged = fmt.Errorf("%w; %w", ErrMediumChanged, diskio.ErrAgain)

// classify returns the error of storage/block, and what else callers may ask for.
func (s sense) classify() (kind, detail error) {
	switch s.key {
	case keyNotReady:
		switch {
		case s.asc == ascNoMedium:
			return block.ErrGone, ErrNoMedium
		case s.asc == ascNotReady && s.ascq == ascqNeedsStart:
			return block.ErrMedium, ErrStopped
		case s.asc == ascNotReady && (s.ascq == ascqStandby || s.ascq == ascqUnavailable):
			return block.ErrMedium, ErrStandby
		case s.asc == ascNotReady && s.ascq != ascqNeedsOperator:
			return block.ErrMedium, diskio.ErrBusy
		}
	case keyMediumError:
		return block.ErrMedium, nil
	case keyIllegalRequest:
		switch s.asc {
		case ascOutOfRange:
			return block.ErrRange, nil
		case ascNoSuchLUN:
			return block.ErrGone, nil
		}
		return block.ErrUnsupported, nil
	case keyUnitAttention:
		switch s.asc {
		case ascMediumChanged:
			return block.ErrMedium, errChanged
		case ascNoMedium:
			return block.ErrGone, ErrNoMedium
		}
	case keyDataProtect:
		if s.asc == ascWriteProtected && s.ascq == ascqNoSpace {
			return block.ErrNoSpace, nil
		}
		return block.ErrReadOnly, nil
	}
	return block.ErrMedium, diskio.ErrAgain
}
