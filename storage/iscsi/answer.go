package iscsi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"ringo/storage/block"
	"ringo/storage/iscsi/pdu"
)

// take acts on a PDU of the target. It may give a task that has ended. An error ends the
// session.
func (s *session) take(h *pdu.Header, data []byte) (ended *task, err error) {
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
		return nil, s.answerPing(h)
	case pdu.TaskResp:
		return s.forgotten(tag, h[2])
	case pdu.LogoutResp:
		return nil, errOut
	case pdu.Async:
		return nil, s.event(h[36], data)
	case pdu.Reject:
		return nil, fmt.Errorf("the target rejects what we sent, reason %#02x", h[2])
	case pdu.DataIn, pdu.R2T, pdu.Response:
	default:
		return nil, fmt.Errorf("the target sends a PDU of kind %#x", uint8(op))
	}
	t := s.find(tag)
	if t == nil {
		return nil, fmt.Errorf("the target answers to task %#x, which it does not have", tag)
	}
	switch op {
	case pdu.R2T:
		return nil, s.wanted(t, h)
	case pdu.DataIn:
		if err := t.arrived(h.Word(pdu.AtOffset), data); err != nil || h[1]&withStatus == 0 {
			return nil, err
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

// answerPing shows the target that we are there, if it asks.
func (s *session) answerPing(h *pdu.Header) error {
	transfer := h.Word(pdu.AtTransfer)
	if transfer == pdu.NoTag {
		return nil
	}
	if len(s.out) > 4*batch {
		return errFlood
	}
	a := pdu.Header{0: byte(pdu.NopOut)}
	copy(a[pdu.AtLUN:pdu.AtTask], h[pdu.AtLUN:])
	a.Set(pdu.AtTask, pdu.NoTag)
	a.Set(pdu.AtTransfer, transfer)
	s.control(&a)
	return nil
}

var errOut = errors.New("the session has ended in good order")

// event is something that the target tells unasked.
func (s *session) event(kind byte, data []byte) error {
	switch kind {
	case 0:
		s.attention(parseSense(senseOf(data)).code, s.cmdSN)
		return nil
	case 1, 2, 3:
		return errOut
	}
	return nil
}

// wanted notes which part of a write the target asks for.
func (s *session) wanted(t *task, h *pdu.Header) error {
	from, n := h.Word(pdu.AtOffset), h.Word(pdu.AtLength)
	if !t.write || t.owed.n != 0 || from != t.got || n == 0 || n > t.n-t.got || n > uint32(s.burst) {
		return fmt.Errorf("the target asks for %d bytes at %d of a command, where it has %d of %d", n, from, t.got, t.n)
	}
	t.owed = owed{transfer: h.Word(pdu.AtTransfer), from: from, n: n}
	t.got += n
	s.owing.push(t)
	return nil
}

// arrived takes data that was read.
func (t *task) arrived(at uint32, data []byte) error {
	if t.write || at != t.got || uint32(len(data)) > t.n-t.got {
		return fmt.Errorf("the target gives %d bytes at %d of a command, where %d of %d have come", len(data), at, t.got, t.n)
	}
	t.copyIn(data, at)
	t.got += uint32(len(data))
	return nil
}

// forgotten ends a task that was to be aborted.
func (s *session) forgotten(tag uint32, response byte) (*task, error) {
	if tag&0xff == resetSlot {
		s.resetDone(tag, response)
		return nil, nil
	}
	const done, noTask = 0, 1
	if response != done && response != noTask {
		return nil, fmt.Errorf("the target does not abort a task: response %d", response)
	}
	t := s.find(tag &^ abortBit)
	if t == nil || !t.recalled {
		return nil, nil // it was faster
	}
	s.release(t)
	if t.request == nil {
		t.err = errRecalled
		return t, nil
	}
	return s.d.requeue(t), nil
}

// whole tells whether all data have gone their way.
func (t *task) whole() bool { return t.got == t.n && t.owed.n == 0 }

// tries is how often a command may fail in a way that should pass.
const tries = 30

// complete takes the status of a command. It gives the task if it has ended.
func (s *session) complete(t *task, status byte, why sense) *task {
	s.release(t)
	if status == statusCheck && why.key == keyRecovered && !why.deferred {
		status = statusGood
	}
	switch {
	case status == statusGood:
		s.succeeded()
	case status == statusFull:
		s.taskSetFull()
	case why.key == keyAttention:
		s.attention(why.code, t.cmdSN)
	}
	switch {
	case t.request == nil:
		t.err = ownError(status, why)
		return t
	case status == statusGood && t.whole():
		t.done, t.tries = t.done+t.covers, 0
		if !t.prepare(&s.d.unit) {
			return t
		}
	case !s.passes(t, status, why) && !t.aborted:
		if t.err = ownError(status, why); t.err == nil {
			t.err = t.short()
		}
		return t
	}
	return s.d.requeue(t)
}

// passes tells whether a command that has failed is to be sent again.
func (s *session) passes(t *task, status byte, why sense) bool {
	if why.idle() && s.alua {
		s.rank, t.tries = useless, 0
		s.d.review()
		s.lookAgain()
		return true // by another path, or until it has waited for too long
	}
	if status == statusBusy || status == statusFull || why.key == keyNotReady && why.code>>8 == 0x04 {
		if status != statusFull {
			s.rest()
		}
		if t.since.IsZero() {
			t.since = time.Now()
		}
		return time.Since(t.since) < s.d.config.times.command
	}
	t.tries, t.since = t.tries+1, time.Time{}
	switch {
	case status == statusConflict:
		return s.conflict(t)
	case status == statusGood || status == statusAborted:
	case why.key == keyAttention || why.key == keyAborted || why.key == keyRecovered:
	default:
		return false
	}
	return t.tries < tries
}

// conflict takes a RESERVATION CONFLICT, and tells whether the request waits for the check
// of the reservation. Only this path's registration may be gone, or the command may be
// older than the last Fence.
func (s *session) conflict(t *task) bool {
	d := s.d
	if t.tries >= tries {
		d.lose(fmt.Errorf("%w: the target names this node as the owner, and refuses its writes", block.ErrFenced))
		return false
	}
	d.doubt()
	return t.request.Op != block.Read && (d.key != 0 || d.fenced != nil)
}

// errBusy is the status BUSY or TASK SET FULL.
var errBusy = errors.New("the target is busy")

// ownError is what a status means, nil if all is well.
func ownError(status byte, why sense) error {
	switch status {
	case statusGood:
		return nil
	case statusCheck:
		return &failure{why}
	case statusConflict:
		return block.ErrFenced
	case statusBusy, statusFull:
		return fmt.Errorf("%w: %w: SCSI status %#02x", block.ErrMedium, errBusy, status)
	case statusAborted:
		return fmt.Errorf("%w: %w", block.ErrMedium, errRecalled)
	}
	return fmt.Errorf("%w: SCSI status %#02x", block.ErrMedium, status)
}

// failure is an error with its sense data.
type failure struct{ sense }

func (f *failure) Error() string { return f.err().Error() }
func (f *failure) Unwrap() error { return f.what() }
