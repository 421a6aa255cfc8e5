package scsi

import (
	"context"
	"errors"
	"fmt"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// A target removes a key before it has aborted that key's commands, so a missing key proves nothing.
// Only a GOOD status for the command that removed it does, or else a LUN reset. Config.Aborts records
// that a reset is due, until one has succeeded.

// maxAbortFailures is how many PREEMPT AND ABORT commands of one Fence or Evict may fail.
const maxAbortFailures = 3

// preemptAbort sends PREEMPT AND ABORT, and records each attempt that may have removed the key without
// ending its commands.
func (s *Session) preemptAbort(key, victim uint64) error {
	c, parameters := reserveOutCommand(actPreemptAbort, key, victim, 0)
	_, err := s.repeat(c, true, func() (int, error) {
		n, err := s.ExecOnce(c, nil, parameters)
		f, sensed := errors.AsType[*senseError](err)
		switch {
		case err == nil, errors.Is(err, block.ErrFenced), errors.Is(err, block.ErrUnsupported):
		case sensed && (f.Key == scsiproto.KeyUnitAttention || f.portUnavailable()):
		default:
			s.d.config.Aborts.SetDoubt(true)
		}
		return n, err
	})
	return err
}

// tolerateAbortFailure drops the error of a PREEMPT AND ABORT that the target has failed, a few times:
// the next report shows whether the key is gone, and a reset follows.
func (s *Session) tolerateAbortFailure(err error, failures *int) error {
	if !errors.Is(err, block.ErrMedium) || isPortUnavailable(err) || s.lost() || *failures == maxAbortFailures {
		return err
	}
	*failures++
	return nil
}

// proveAborts resets the LUN, which ends the commands of all preempted nodes. The caller holds fencing.
func (s *Session) proveAborts(ctx context.Context) error {
	record := s.d.config.Aborts
	err := s.Reset(ctx)
	if errors.Is(err, ErrResetFailed) && record.Waived() || errors.Is(err, ErrNoReset) && !record.Doubt() {
		err = nil
	}
	record.SetDoubt(err != nil)
	return err
}

// abortResult records the result of a Fence or Evict, as ErrUnproven if it was cut short or a reset is
// still due.
func (d *Disk) abortResult(err error, cutShort bool) error {
	if err != nil && !errors.Is(err, block.ErrFenced) && (cutShort || d.config.Aborts.Doubt()) {
		err = fmt.Errorf("%w: %w", block.ErrUnproven, err)
	}
	return d.config.Aborts.Note(err)
}

// WaiveAborts implements block.Waiver.
func (d *Disk) WaiveAborts(ctx context.Context) (bool, error) {
	if !d.fencing.lock(ctx.Done()) {
		return false, ctx.Err()
	}
	defer d.fencing.unlock()
	return d.config.Aborts.Waive(), nil
}

// WaiveAborts implements block.Waiver.
func (r *Registry) WaiveAborts(ctx context.Context) (bool, error) { return r.d.WaiveAborts(ctx) }
