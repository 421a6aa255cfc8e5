package memtarget

import (
	"time"

	"ringo/storage/iscsi/pdu"
)

// backend has a write that has passed the reservation check and cannot be recalled. As in LIO, PREEMPT
// AND ABORT removes the key at once; its status, and the response to a LUN reset, wait for that write.
// The target's lock protects it.
type backend struct {
	stallNext bool
	stalled   *stalledWrite
}

type stalledWrite struct {
	conn    *conn
	header  pdu.Header
	command *command
	aborts  map[*abort]bool // that wait for it
	aborted bool            // so it gets no status
}

// abort is a PREEMPT AND ABORT or a reset that has not been answered.
type abort struct {
	conn   *conn
	answer func(ok bool) error
}

func (a *abort) end(ok bool) { a.conn.inTurn(func() { _ = a.answer(ok) }) } // its connection may be gone

// StallWrite keeps the next write in the back end, until FinishWrite.
func (t *Target) StallWrite() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stallNext = true
}

// FinishWrite executes the stalled write, if there is one.
func (t *Target) FinishWrite() {
	t.mu.Lock()
	s := t.stalled
	t.stalled = nil
	t.mu.Unlock()
	if s == nil {
		return
	}
	t.Unit.mu.Lock()
	_, status, why := t.Unit.transfer(s.command)
	t.Unit.mu.Unlock()
	if !s.aborted {
		s.conn.inTurn(func() { _ = s.conn.respond(&s.header, status, why) })
	}
	for a := range s.aborts {
		a.end(true)
	}
}

// CutAbort ends the connections on which an abort waits.
func (t *Target) CutAbort() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stalled != nil {
		for a := range t.stalled.aborts {
			_ = a.conn.Close()
		}
	}
}

// stallWrite reports whether a command stays in the back end.
func (c *conn) stallWrite(h *pdu.Header, w *command) bool {
	t := c.t
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.stallNext || w.cdb[0] != 0x8a {
		return false
	}
	t.stallNext, t.stalled = false, &stalledWrite{conn: c, header: *h, command: w, aborts: map[*abort]bool{}}
	return true
}

// answerAbort answers when no write of the affected connections is in the back end, or at AbortLimit.
func (c *conn) answerAbort(affects func(*conn) bool, answer func(ok bool) error) error {
	t, a := c.t, &abort{c, answer}
	t.mu.Lock()
	s := t.stalled
	waits := s != nil && affects(s.conn)
	if waits {
		s.aborts[a], s.aborted = true, true
	}
	t.mu.Unlock()
	if !waits {
		return answer(true)
	}
	if t.AbortLimit != 0 {
		time.AfterFunc(t.AbortLimit, func() {
			t.mu.Lock()
			late := t.stalled == s
			if late {
				delete(s.aborts, a)
			}
			t.mu.Unlock()
			if late {
				a.end(false)
			}
		})
	}
	return nil
}
