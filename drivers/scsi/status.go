package scsi

import (
	"errors"
	"fmt"

	"ringo/drivers/diskio"
	"ringo/internal/scsiproto"
	"ringo/storage/block"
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

// Conditions that errors.Is finds in the error of a command, in addition to the errors of storage/block.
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
	case scsiproto.StatusGood:
		return nil
	case scsiproto.StatusCheckCondition:
	case scsiproto.StatusBusy, scsiproto.StatusTaskSetFull:
		return fmt.Errorf("%w: SCSI status %#02x; %w", block.ErrMedium, status, diskio.ErrBusy)
	case scsiproto.StatusReservationConflict:
		if cdb[0] == scsiproto.OpTestUnitReady { // the unit is there, and another host has reserved it for now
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
	case s.Deferred && s.Key == scsiproto.KeyRecoveredError: // this command was not executed
		return fmt.Errorf("%w: deferred %v; %w", block.ErrMedium, s, diskio.ErrAgain)
	case s.Deferred: // an earlier write is lost, which a retry would hide
		return fmt.Errorf("%w: %w %v", block.ErrMedium, errDeferred, s)
	case s.Key == scsiproto.KeyRecoveredError:
		return nil
	case cdb[0] == scsiproto.OpTestUnitReady && s.Key == scsiproto.KeyHardwareError:
		return nil // as in Linux, the next command decides: some adapters fail this one alone
	case cdb[0] == scsiproto.OpSynchronizeCache10 && s.Key == scsiproto.KeyIllegalRequest && (s.ASC() == ascInvalidOpcode || s.ASC() == ascInvalidField):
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
	if status != scsiproto.StatusCheckCondition || !ok {
		return e
	}
	if s.Key == scsiproto.KeyUnitAttention {
		e.Changed = s.ASC() == ascMediumChanged || s.ASC() == ascReset || s.ASC() == ascTargetChanged || s.ASC() == ascParameters && s.ASCQ() == ascqModes
		e.PowerOn = s.ASC() == ascReset && s.ASCQ() == ascqPowerOn
	}
	e.Deferred = s.Deferred && s.Key != scsiproto.KeyRecoveredError
	return e
}

// sense is parsed sense data, with the meaning that it has for a local disk.
type sense struct{ scsiproto.Sense }

func parseSense(data []byte) (sense, bool) {
	s, ok := scsiproto.ParseSense(data)
	return sense{s}, ok
}

func (s sense) String() string {
	return fmt.Sprintf("SCSI sense key %X, code %02X/%02X", s.Key, s.ASC(), s.ASCQ())
}

var errChanged = fmt.Errorf("%w; %w", ErrMediumChanged, diskio.ErrAgain)

// classify returns the error of storage/block, and what else callers may ask for.
func (s sense) classify() (kind, detail error) {
	switch s.Key {
	case scsiproto.KeyNotReady:
		switch {
		case s.ASC() == ascNoMedium:
			return block.ErrGone, ErrNoMedium
		case s.ASC() == ascNotReady && s.ASCQ() == ascqNeedsStart:
			return block.ErrMedium, ErrStopped
		case s.ASC() == ascNotReady && (s.ASCQ() == ascqStandby || s.ASCQ() == ascqUnavailable):
			return block.ErrMedium, ErrStandby
		case s.ASC() == ascNotReady && s.ASCQ() != ascqNeedsOperator:
			return block.ErrMedium, diskio.ErrBusy
		}
	case scsiproto.KeyMediumError:
		return block.ErrMedium, nil
	case scsiproto.KeyIllegalRequest:
		switch s.ASC() {
		case ascOutOfRange:
			return block.ErrRange, nil
		case ascNoSuchLUN:
			return block.ErrGone, nil
		}
		return block.ErrUnsupported, nil
	case scsiproto.KeyUnitAttention:
		switch s.ASC() {
		case ascMediumChanged:
			return block.ErrMedium, errChanged
		case ascNoMedium:
			return block.ErrGone, ErrNoMedium
		}
	case scsiproto.KeyDataProtect:
		if s.ASC() == ascWriteProtected && s.ASCQ() == ascqNoSpace {
			return block.ErrNoSpace, nil
		}
		return block.ErrReadOnly, nil
	}
	return block.ErrMedium, diskio.ErrAgain
}
