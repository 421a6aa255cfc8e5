package scsi

import (
	"errors"
	"fmt"
	"time"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// maxTries is how often a command may fail with a transient error.
const maxTries = 30

// errorRetries is how often a command is repeated after an internal error of the target.
const errorRetries = 5

// complete handles the status of a command. It returns the task if that has ended.
func (s *Session) complete(t *task, status byte, why sense) *task {
	s.release(t)
	if status == scsiproto.StatusCheckCondition && why.Key == scsiproto.KeyRecoveredError && !why.Deferred {
		status = scsiproto.StatusGood
	}
	if status == scsiproto.StatusBusy || status == scsiproto.StatusTaskSetFull || why.Key == scsiproto.KeyUnitAttention || why.portUnavailable() {
		t.effects--
	}
	switch {
	case status == scsiproto.StatusGood:
		s.succeeded()
	case status == scsiproto.StatusTaskSetFull:
		s.taskSetFull()
	case why.Key == scsiproto.KeyUnitAttention:
		s.unitAttention(why.Code, t.sequence)
	}
	switch {
	case t.request == nil:
		t.err = statusError(status, why)
		return t
	case status == scsiproto.StatusGood && t.got == t.n:
		t.done, t.tries = t.done+t.covers, 0
		if !t.prepare(&s.d.lun) {
			return t
		}
	case !s.shouldRetry(t, status, why) && !t.aborted:
		if t.err = statusError(status, why); t.err == nil {
			t.err = t.shortTransfer()
		}
		return t
	}
	return s.d.policy.resend(s, t)
}

// shouldRetry reports whether a failed command is to be sent again.
func (s *Session) shouldRetry(t *task, status byte, why sense) bool {
	if why.portUnavailable() && s.alua {
		s.rank, t.tries = rankUnavailable, 0
		s.d.updatePaths()
		s.rescan()
		return true // on another path, or until it has waited for too long
	}
	if status == scsiproto.StatusBusy || status == scsiproto.StatusTaskSetFull || why.Key == scsiproto.KeyNotReady && why.ASC() == 0x04 {
		if status != scsiproto.StatusTaskSetFull {
			s.backOff()
		}
		if t.since.IsZero() {
			t.since = time.Now()
		}
		limit := s.d.config.Timeouts.Command
		if why.Key == scsiproto.KeyNotReady {
			limit = max(limit, s.d.config.Timeouts.NoPath)
		}
		return time.Since(t.since) < limit
	}
	t.tries, t.since = t.tries+1, time.Time{}
	switch {
	case status == scsiproto.StatusReservationConflict:
		return s.d.policy.conflict(s, t)
	case status == scsiproto.StatusGood || status == scsiproto.StatusTaskAborted:
	case why.Key == scsiproto.KeyUnitAttention || why.Key == scsiproto.KeyAbortedCommand || why.Key == scsiproto.KeyRecoveredError:
	case why.Key == scsiproto.KeyHardwareError || why.Key == scsiproto.KeyNotReady: // as for a failure of the target's back end
		s.backOff() // which leaves it to another path
		return t.tries <= errorRetries
	default:
		return false
	}
	return t.tries < maxTries
}

// errBusy is the status BUSY or TASK SET FULL.
var errBusy = errors.New("the target is busy")

// statusError converts a SCSI status to an error; nil for GOOD.
func statusError(status byte, why sense) error {
	switch status {
	case scsiproto.StatusGood:
		return nil
	case scsiproto.StatusCheckCondition:
		return &senseError{why}
	case scsiproto.StatusReservationConflict:
		return block.ErrFenced
	case scsiproto.StatusBusy, scsiproto.StatusTaskSetFull:
		return fmt.Errorf("%w: %w: SCSI status %#02x", block.ErrMedium, errBusy, status)
	case scsiproto.StatusTaskAborted:
		return fmt.Errorf("%w: %w", block.ErrMedium, errTaskAborted)
	}
	return fmt.Errorf("%w: SCSI status %#02x", block.ErrMedium, status)
}

// senseError is a CHECK CONDITION with its sense data.
type senseError struct{ sense }

func (f *senseError) Error() string { return f.err().Error() }
func (f *senseError) Unwrap() error { return f.blockError() }
