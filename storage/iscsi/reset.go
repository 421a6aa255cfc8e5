package iscsi

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/storage/iscsi/pdu"
)

// resetSlot is the slot in the tag of a reset. It is no task's.
const resetSlot = 0xfe

var (
	errResetFailed = errors.New("the target does not reset the LUN")
	errNoReset     = fmt.Errorf("%w: it lacks that function", errResetFailed)
)

// reset sends LOGICAL UNIT RESET, which ends the commands of all initiators.
func (s *session) reset(ctx context.Context) error {
	const unitReset = 5
	d, answer := s.d, make(chan byte, 1)
	d.mu.Lock()
	if s.err != nil {
		d.mu.Unlock()
		return s.err
	}
	tag := s.newTag(resetSlot) | abortBit
	h := pdu.Header{0: byte(pdu.TaskReq), 1: unitReset}
	s.address(&h)
	h.Set(pdu.AtTask, tag)
	h.Set(20, pdu.NoTag)
	s.resets[tag] = answer
	s.sendImmediate(&h)
	d.mu.Unlock()
	select {
	case response := <-answer:
		const notSupported = 5
		switch response {
		case 0:
			return nil
		case notSupported:
			return errNoReset
		}
		return fmt.Errorf("%w: response %d", errResetFailed, response)
	case <-s.gone:
		return s.err
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(max(d.config.timeouts.connect, d.config.timeouts.command)):
		return errCommandTimeout
	}
}

// resetDone handles the response to a reset. The disk is locked.
func (s *session) resetDone(tag uint32, response byte) {
	answer := s.resets[tag]
	if answer == nil {
		return // no such reset is pending
	}
	delete(s.resets, tag)
	answer <- response
	for _, p := range s.d.paths {
		if p.session != nil && response == 0 {
			p.session.abortBefore(p.session.cmdSN)
		}
	}
}

// errTaskAborted ends an internal command that may or may not have been executed.
var errTaskAborted = errors.New("the target has aborted the command")

// abortBefore recovers the commands from before a CmdSN, after the target has cleared its task set.
// Commands that it had get no status (SAM-5, TAS=0), while commands that were still on the wire are
// executed. So each is aborted by itself, and sent again when the target has confirmed that it is
// gone. The disk is locked.
func (s *session) abortBefore(before uint32) {
	if s.err != nil {
		return
	}
	for _, t := range s.tasks {
		if t != nil && !t.abortSent && int32(t.cmdSN-before) < 0 {
			s.abort(t)
		}
	}
}
