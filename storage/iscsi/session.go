package iscsi

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/storage/burst"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

// sendBatch is how many bytes are gathered before they are sent.
const sendBatch = 256 << 10

// session is a connection in the full feature phase. It implements scsi.Link, and the lock of its
// scsi.Session protects it.
type session struct {
	*link
	scsi   *scsi.Session
	limits *scsi.Timeouts

	out          []byte    // to be sent next
	unfilled     []segment // of out
	batch        uint64    // counts the times that the sender has taken out
	head         pdu.Header
	next         scsi.Command
	commands     []*command            // by slot
	solicited    []*command            // writes with an outstanding R2T
	tagCounter   uint32                // makes tags unique
	resets       map[uint32]chan error // that wait for their answers, by tag
	lastReceived time.Time
	pinged       bool

	// copying is held while the sender copies the data of the last batch. It is taken under the session's
	// lock, and held beyond it.
	copying sync.Mutex
}

// segment is a PDU's data, which the sender copies and digests without the session's lock.
type segment struct {
	pdu.Segment
	from cursor
}

var errFlood = errors.New("the target wants answers and does not take them")

func newSession(l *link, limits *scsi.Timeouts) *session {
	return &session{link: l, limits: limits, resets: map[uint32]chan error{}, lastReceived: time.Now()}
}

func (s *session) Group() int              { return s.group }
func (s *session) MaxTransfer() uint32     { return 0 }
func (s *session) Attach(to *scsi.Session) { s.scsi = to }
func (s *session) LastReceived() time.Time { return s.lastReceived }

// Ready reports whether the command window is open.
func (s *session) Ready() bool { return s.Room() > 0 }

// Room returns what is left of the command window.
func (s *session) Room() int { return max(int(int32(s.maxCmdSN-s.cmdSN))+1, 0) }

// Serve runs until the connection has failed and the session's goroutines have ended.
func (s *session) Serve() {
	var parts sync.WaitGroup
	parts.Go(s.write)
	parts.Go(s.watchdog)
	s.scsi.End(s.read())
	parts.Wait()
}

func (s *session) Drop() {
	if c, ok := s.Conn.(interface{ SetLinger(seconds int) error }); ok {
		_ = c.SetLinger(0) // or unsent data would be sent when the network is back
	}
	_ = s.Close()
}

func (s *session) Logout() { s.sendImmediate(&pdu.Header{0: byte(pdu.LogoutReq)}) }

// read receives and handles PDUs.
func (s *session) read() error {
	var h pdu.Header
	var bursts burst.Series
	defer bursts.End()
	s.in.OnIdle(bursts.End)
	for {
		data, err := s.readPDU(&h)
		if err != nil {
			return err
		}
		s.scsi.Lock()
		s.lastReceived, s.pinged = time.Now(), false
		err = s.handlePDU(&h, data)
		if len(s.solicited) > 0 || s.scsi.Pending() {
			s.scsi.Wake()
		}
		s.scsi.UnlockIn(bursts.Burst())
		if err != nil {
			return err
		}
	}
}

// readPDU reads a PDU. The data of a Data-In goes straight to its task, without the lock: only this
// goroutine takes a task out of its slot.
func (s *session) readPDU(h *pdu.Header) (data []byte, err error) {
	if err := s.in.Header(h); err != nil {
		return nil, err
	}
	if h.Op() != pdu.DataIn {
		return s.in.Data(h)
	}
	s.scsi.Lock()
	to, err := s.expectData(h)
	s.scsi.Unlock()
	if err != nil {
		return nil, err
	}
	return nil, s.in.Stream(h, to.write)
}

// write sends the pending PDUs in batches.
func (s *session) write() {
	var sending []byte
	var unfilled []segment
	for {
		s.scsi.Lock()
		for s.scsi.Err() == nil && !s.fill() {
			s.scsi.Wait()
		}
		s.out, sending = sending[:0], s.out
		s.unfilled, unfilled = unfilled[:0], s.unfilled
		if s.scsi.Err() != nil {
			s.scsi.Unlock()
			return
		}
		s.batch++
		s.copying.Lock()
		s.scsi.Unlock()
		for i := range unfilled {
			data := &unfilled[i]
			data.from.read(data.In(sending))
			s.dig.End(sending, data.Segment)
		}
		s.copying.Unlock()
		clear(unfilled)
		if _, err := s.Write(sending); err != nil {
			s.scsi.End(err)
			return
		}
	}
}

// fill gathers PDUs, and reports whether there are any.
func (s *session) fill() bool {
	for len(s.out) < sendBatch {
		if len(s.solicited) > 0 {
			s.sendData(s.solicited[0])
		} else if s.scsi.Next(&s.next) {
			s.sendCommand(&s.next)
		} else {
			break
		}
	}
	return len(s.out) > 0
}

// The low bits of a task tag name a slot.
const slotBits, slotMask = 10, 1<<10 - 1

// newTag makes a task tag that names a slot.
func (s *session) newTag(slot int) uint32 {
	s.tagCounter = (s.tagCounter + 1) % (abortBit >> slotBits)
	return s.tagCounter<<slotBits | uint32(slot)
}

// sendCommand sends a SCSI Command PDU, with immediate data.
func (s *session) sendCommand(c *scsi.Command) {
	if c.Slot == len(s.commands) {
		s.commands = append(s.commands, new(command))
	}
	t := s.commands[c.Slot]
	*t = command{tag: s.newTag(c.Slot), cmdSN: s.cmdSN, slot: c.Slot, active: true, write: c.Write, n: c.Length, cursor: cursor{c.Pieces, c.Skip}}
	s.cmdSN++
	const reportLUNs = 0xa0
	const simple, reads, writes = 1, 0x40, 0x20
	h := &s.head
	*h = pdu.Header{0: byte(pdu.Command), 1: pdu.Final | simple}
	now := 0
	if t.write {
		h[1] |= writes
		now = min(int(t.n), s.immediate, s.maxSend)
	} else if t.n > 0 {
		h[1] |= reads
	}
	if c.CDB[0] != reportLUNs { // which addresses the target, not the LUN
		s.address(h)
	}
	h.Set(pdu.AtTransfer, t.n)
	h.Set(pdu.AtCmdSN, t.cmdSN)
	copy(h[32:], c.CDB[:])
	s.put(t, now)
	t.got = uint32(now)
}

// sendData sends the next Data-Out PDU for an R2T.
func (s *session) sendData(t *command) {
	o := &t.r2t
	n := min(o.n, uint32(s.maxSend))
	h := &s.head
	*h = pdu.Header{0: byte(pdu.DataOut)}
	if n == o.n {
		h[1] = pdu.Final
	}
	s.address(h)
	h.Set(pdu.AtTransfer, o.transfer)
	h.Set(pdu.AtDataSN, o.number)
	h.Set(pdu.AtOffset, o.from)
	s.put(t, int(n))
	o.from, o.n, o.number = o.from+n, o.n-n, o.number+1
	if o.n == 0 {
		s.solicited = slices.Delete(s.solicited, 0, 1)
	}
}

// put adds a PDU of which head is the header, with room for the next n bytes of a task's data. The
// copy makes the digest right, whatever a guest does to its memory meanwhile.
func (s *session) put(t *command, n int) {
	h := &s.head
	h.Set(pdu.AtTask, t.tag)
	h.Set(pdu.AtExpStatSN, s.statSN)
	var data pdu.Segment
	s.out, data = s.dig.Begin(s.out, h, n)
	if n > 0 {
		s.unfilled = append(s.unfilled, segment{data, t.cursor})
		t.cursor.advance(n)
		t.batch = s.batch + 1
	}
}

// sendImmediate sends a PDU without data for immediate delivery.
func (s *session) sendImmediate(h *pdu.Header) {
	h[0] |= pdu.Immediate
	h[1] |= pdu.Final
	h.Set(pdu.AtCmdSN, s.cmdSN)
	h.Set(pdu.AtExpStatSN, s.statSN)
	s.out = s.dig.Append(s.out, h, nil)
	s.scsi.Wake()
}

// watchdog pings a silent target, and fails the session on a timeout.
func (s *session) watchdog() {
	limits := s.limits
	timer := time.NewTimer(limits.NopInterval)
	defer timer.Stop()
	for {
		select {
		case <-s.scsi.Gone():
			return
		case <-timer.C:
		}
		s.scsi.Lock()
		now := time.Now()
		next := s.lastReceived.Add(limits.NopInterval)
		switch {
		case s.scsi.Overdue(now):
			s.scsi.Fail(fmt.Errorf("%w within %v", scsi.ErrCommandTimeout, limits.Command))
		case now.Sub(s.lastReceived) >= limits.NopTimeout:
			s.scsi.Fail(fmt.Errorf("%w for %v", scsi.ErrNoResponse, limits.NopTimeout))
		case now.Sub(s.lastReceived) >= limits.NopInterval:
			if !s.pinged {
				s.ping()
			}
			next = s.lastReceived.Add(limits.NopTimeout)
		}
		s.scsi.Tick(now)
		s.scsi.Unlock()
		timer.Reset(min(next.Sub(now), limits.NopInterval))
	}
}

// ping sends a NOP-Out.
func (s *session) ping() {
	h := pdu.Header{0: byte(pdu.NopOut)}
	h.Set(pdu.AtTask, pingTag)
	h.Set(pdu.AtTransfer, pdu.NoTag)
	s.sendImmediate(&h)
	s.pinged = true
}

// pingTag is no task's, as slots are fewer.
const pingTag = slotMask

// address enters the LUN into a header.
func (s *session) address(h *pdu.Header) { binary.BigEndian.PutUint16(h[pdu.AtLUN:], s.scsi.Address()) }

// Abort sends ABORT TASK. The response has the task's tag with abortBit.
func (s *session) Abort(slot int) {
	const abortTask = 1
	t := s.commands[slot]
	t.abortSent = true
	h := pdu.Header{0: byte(pdu.TaskReq), 1: abortTask}
	s.address(&h)
	h.Set(pdu.AtTask, t.tag|abortBit)
	h.Set(20, t.tag)
	h.Set(32, t.cmdSN)
	s.sendImmediate(&h)
}

const abortBit = 1 << 31

// resetSlot is the slot in the tag of a reset. It is no task's.
const resetSlot = slotMask - 1

func (s *session) Reset() <-chan error {
	const unitReset = 5
	tag, answer := s.newTag(resetSlot)|abortBit, make(chan error, 1)
	h := pdu.Header{0: byte(pdu.TaskReq), 1: unitReset}
	s.address(&h)
	h.Set(pdu.AtTask, tag)
	h.Set(20, pdu.NoTag)
	s.resets[tag] = answer
	s.sendImmediate(&h)
	return answer
}

// release ends a command. A target may answer before it has all data: then the sender may still be
// reading the request's pieces.
func (s *session) release(t *command) {
	if t.batch == s.batch {
		s.copying.Lock()
		defer s.copying.Unlock()
	}
	if t.r2t.n != 0 {
		s.solicited = slices.DeleteFunc(s.solicited, func(o *command) bool { return o == t })
	}
	t.active, t.cursor = false, cursor{}
}
