package iscsi

import (
	"encoding/binary"
	"errors"
	"fmt"

	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

// handlePDU handles a PDU from the target. An error ends the session.
func (s *session) handlePDU(h *pdu.Header, data []byte) error {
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
		return s.handleNopIn(h)
	case pdu.TaskResp:
		return s.handleTaskResponse(tag, h[2])
	case pdu.LogoutResp:
		return errLoggedOut
	case pdu.Async:
		return s.handleAsync(h[36], data)
	case pdu.Reject:
		return fmt.Errorf("the target rejects what we sent, reason %#02x", h[2])
	case pdu.DataIn, pdu.R2T, pdu.Response:
	default:
		return fmt.Errorf("the target sends a PDU of kind %#x", uint8(op))
	}
	t := s.find(tag)
	if t == nil {
		return unknownTask(tag)
	}
	switch op {
	case pdu.R2T:
		return s.handleR2T(t, h)
	case pdu.DataIn:
		t.got += uint32(h.Length())
		if h[1]&withStatus == 0 {
			return nil
		}
		s.complete(t, h[3], nil)
		return nil
	}
	if h[2] != 0 {
		return fmt.Errorf("the target has failed inside, response %#02x", h[2])
	}
	s.complete(t, h[3], senseOf(data))
	return nil
}

func (s *session) find(tag uint32) *command {
	if slot := int(tag & slotMask); slot < len(s.commands) && s.commands[slot].active && s.commands[slot].tag == tag {
		return s.commands[slot]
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
		s.scsi.Attention(senseOf(data))
		return nil
	case 1, 2, 3:
		return errLoggedOut
	}
	return nil
}

// handleR2T records the part of a write that the target asks for.
func (s *session) handleR2T(t *command, h *pdu.Header) error {
	from, n := h.Word(pdu.AtOffset), h.Word(pdu.AtLength)
	if !t.write || t.r2t.n != 0 || from != t.got || n == 0 || n > t.n-t.got || n > uint32(s.burst) {
		return fmt.Errorf("the target asks for %d bytes at %d of a command, where it has %d of %d", n, from, t.got, t.n)
	}
	t.r2t = r2t{transfer: h.Word(pdu.AtTransfer), from: from, n: n}
	t.got += n
	s.solicited = append(s.solicited, t)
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
func (s *session) handleTaskResponse(tag uint32, response byte) error {
	if tag&slotMask == resetSlot {
		s.resetDone(tag, response)
		return nil
	}
	const done, noTask = 0, 1
	if response != done && response != noTask {
		return fmt.Errorf("the target does not abort a task: response %d", response)
	}
	t := s.find(tag &^ abortBit)
	if t == nil || !t.abortSent {
		return nil // it has completed before the abort
	}
	s.release(t)
	s.scsi.Aborted(t.slot)
	return nil
}

// resetDone handles the response to a reset.
func (s *session) resetDone(tag uint32, response byte) {
	answer := s.resets[tag]
	if answer == nil {
		return // no such reset is pending
	}
	delete(s.resets, tag)
	const done, notSupported = 0, 5
	switch response {
	case done:
		answer <- nil
		s.scsi.ResetDone()
	case notSupported:
		answer <- scsi.ErrNoReset
	default:
		answer <- fmt.Errorf("%w: response %d", scsi.ErrResetFailed, response)
	}
}

// complete handles the status of a command.
func (s *session) complete(t *command, status byte, sense []byte) {
	s.release(t)
	s.scsi.Complete(t.slot, status, sense, t.got-t.r2t.n)
}
