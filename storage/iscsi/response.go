package iscsi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"ringo/storage/block"
	"ringo/storage/iscsi/pdu"
)

// handlePDU handles a PDU from the target. It may return a task that has ended. An error ends the
// session.
func (s *session) handlePDU(h *pdu.Header, data []byte) (ended *task, err error) {
	if m := h.Word(pdu.AtMaxCmdSN); int32(m-s.maxCmdSN) > 0 {
		s.maxCmdSN = m
	}
	op, tag := h.Op(), h.Word(pdu.AtTask)
	const withStatus = 1
	if op != pdu.R2T && (op != pdu.DataIn || h[1]&withStatus != 0) && (op != pdu.NopIn || tag != pdu.NoTag) {
		s.statSN = h.Word(pdu.AtStatSN) + 1
	}
	switch op {
	case pdu.NopIn:
		return nil, s.handleNopIn(h)
	case pdu.TaskResp:
		return s.handleTaskResponse(tag, h[2])
	case pdu.LogoutResp:
		return nil, errLoggedOut
	case pdu.Async:
		return nil, s.handleAsync(h[36], data)
	case pdu.Reject:
		return nil, fmt.Errorf("the target rejects what we sent, reason %#02x", h[2])
	case pdu.DataIn, pdu.R2T, pdu.Response:
	default:
		return nil, fmt.Errorf("the target sends a PDU of kind %#x", uint8(op))
	}
	t := s.find(tag)
	if t == nil {
		return nil, unknownTask(tag)
	}
	switch op {
	case pdu.R2T:
		return nil, s.handleR2T(t, h)
	case pdu.DataIn:
		if t.got += uint32(h.Length()); h[1]&withStatus == 0 {
			return nil, nil
		}
		return s.complete(t, h[3], sense{}), nil
	}
	if h[2] != 0 {
		return nil, fmt.Errorf("the target has failed inside, response %#02x", h[2])
	}
	return s.complete(t, h[3], parseSense(senseOf(data))), nil
}

func (s *session) find(tag uint32) *task {
	if slot := tag & 0xff; slot < slots && s.tasks[slot] != nil && s.tasks[slot].tag == tag {
		return s.tasks[slot]
	}
	return nil
}

// senseOf finds the sense data in a response's segment.
func senseOf(data []byte) []byte {
	if len(data) < 2 {
		return nil
	}
	return data[2:min(len(data), 2+int(binary.BigEndian.Uint16(data)))]
}

// handleNopIn answers the target's ping, if it asks for an answer.
func (s *session) handleNopIn(h *pdu.Header) error {
	transfer := h.Word(pdu.AtTransfer)
	if transfer == pdu.NoTag {
		return nil
	}
	if len(s.out) > 4*sendBatch {
		return errFlood
	}
	a := pdu.Header{0: byte(pdu.NopOut)}
	copy(a[pdu.AtLUN:pdu.AtTask], h[pdu.AtLUN:])
	a.Set(pdu.AtTask, pdu.NoTag)
	a.Set(pdu.AtTransfer, transfer)
	s.sendImmediate(&a)
	return nil
}

var errLoggedOut = errors.New("the session has ended in good order")

// handleAsync handles an Asynchronous Message.
func (s *session) handleAsync(kind byte, data []byte) error {
	switch kind {
	case 0:
		s.unitAttention(parseSense(senseOf(data)).code, s.cmdSN)
		return nil
	case 1, 2, 3:
		return errLoggedOut
	}
	return nil
}

// handleR2T records the part of a write that the target asks for.
func (s *session) handleR2T(t *task, h *pdu.Header) error {
	from, n := h.Word(pdu.AtOffset), h.Word(pdu.AtLength)
	if !t.write || t.r2t.n != 0 || from != t.got || n == 0 || n > t.n-t.got || n > uint32(s.burst) {
		return fmt.Errorf("the target asks for %d bytes at %d of a command, where it has %d of %d", n, from, t.got, t.n)
	}
	t.r2t = r2t{transfer: h.Word(pdu.AtTransfer), from: from, n: n}
	t.got += n
	s.solicited.push(t)
	return nil
}

// expectData checks the header of a Data-In PDU, and gives the place for its data.
func (s *session) expectData(h *pdu.Header) (*cursor, error) {
	t, at, n := s.find(h.Word(pdu.AtTask)), h.Word(pdu.AtOffset), uint32(h.Length())
	if t == nil {
		return nil, unknownTask(h.Word(pdu.AtTask))
	}
	if t.write || at != t.got || n > t.n-t.got {
		return nil, fmt.Errorf("the target gives %d bytes at %d of a command, where %d of %d have come", n, at, t.got, t.n)
	}
	return &t.cursor, nil
}

func unknownTask(tag uint32) error {
	return fmt.Errorf("the target answers to task %#x, which it does not have", tag)
}

// handleTaskResponse handles the response to ABORT TASK or to a LUN reset.
func (s *session) handleTaskResponse(tag uint32, response byte) (*task, error) {
	if tag&0xff == resetSlot {
		s.resetDone(tag, response)
		return nil, nil
	}
	const done, noTask = 0, 1
	if response != done && response != noTask {
		return nil, fmt.Errorf("the target does not abort a task: response %d", response)
	}
	t := s.find(tag &^ abortBit)
	if t == nil || !t.abortSent {
		return nil, nil // it has completed before the abort
	}
	s.release(t)
	if t.request == nil {
		t.err = errTaskAborted
		return t, nil
	}
	return s.d.policy.resend(s, t), nil
}

// transferred reports whether all data has been transferred.
func (t *task) transferred() bool { return t.got == t.n && t.r2t.n == 0 }

// maxTries is how often a command may fail with a transient error.
const maxTries = 30

// errorRetries is how often a command is repeated after an internal error of the target.
const errorRetries = 5

// complete handles the status of a command. It returns the task if that has ended.
func (s *session) complete(t *task, status byte, why sense) *task {
	s.release(t)
	if status == statusCheck && why.key == keyRecovered && !why.deferred {
		status = statusGood
	}
	if status == statusBusy || status == statusFull || why.key == keyAttention || why.portUnavailable() {
		t.effects--
	}
	switch {
	case status == statusGood:
		s.succeeded()
	case status == statusFull:
		s.taskSetFull()
	case why.key == keyAttention:
		s.unitAttention(why.code, t.cmdSN)
	}
	switch {
	case t.request == nil:
		t.err = statusError(status, why)
		return t
	case status == statusGood && t.transferred():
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
func (s *session) shouldRetry(t *task, status byte, why sense) bool {
	if why.portUnavailable() && s.alua {
		s.rank, t.tries = rankUnavailable, 0
		s.d.updatePaths()
		s.rescan()
		return true // on another path, or until it has waited for too long
	}
	if status == statusBusy || status == statusFull || why.key == keyNotReady && why.code>>8 == 0x04 {
		if status != statusFull {
			s.backOff()
		}
		if t.since.IsZero() {
			t.since = time.Now()
		}
		limit := s.d.config.timeouts.command
		if why.key == keyNotReady {
			limit = max(limit, s.d.config.timeouts.noPath)
		}
		return time.Since(t.since) < limit
	}
	t.tries, t.since = t.tries+1, time.Time{}
	switch {
	case status == statusConflict:
		return s.d.policy.conflict(s, t)
	case status == statusGood || status == statusAborted:
	case why.key == keyAttention || why.key == keyAborted || why.key == keyRecovered:
	case why.key == keyHardware || why.key == keyNotReady: // as for a failure of the target's back end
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
	case statusGood:
		return nil
	case statusCheck:
		return &senseError{why}
	case statusConflict:
		return block.ErrFenced
	case statusBusy, statusFull:
		return fmt.Errorf("%w: %w: SCSI status %#02x", block.ErrMedium, errBusy, status)
	case statusAborted:
		return fmt.Errorf("%w: %w", block.ErrMedium, errTaskAborted)
	}
	return fmt.Errorf("%w: SCSI status %#02x", block.ErrMedium, status)
}

// senseError is a CHECK CONDITION with its sense data.
type senseError struct{ sense }

func (f *senseError) Error() string { return f.err().Error() }
func (f *senseError) Unwrap() error { return f.blockError() }
