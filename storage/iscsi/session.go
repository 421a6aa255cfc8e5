package iscsi

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/iscsi/pdu"
)

// slots is the most commands that a session has in flight.
const slots = 64

// sendBatch is how many bytes are gathered before they are sent.
const sendBatch = 256 << 10

// session is a connection in the full feature phase. The disk's lock protects it, so that nothing
// touches the pieces of a request that has completed.
type session struct {
	*link
	d         *Disk
	more      sync.Cond     // signals PDUs to send, or err
	gone      chan struct{} // closed when err is set
	cleanedUp chan struct{} // closed when its goroutines have ended and its tasks are requeued
	err       error         // why it has ended

	out          []byte        // to be sent next
	unsealed     []pdu.Segment // of out, whose digests are computed without the lock
	resting      bool          // the sender waits for more
	head         pdu.Header
	internal     list // the initiator's own commands, which go first
	again        list // a Registry's requests that have begun on this session, and go on there
	solicited    list // writes with an outstanding R2T
	tasks        [slots]*task
	used         int
	load         int                  // bytes of the tasks
	tagCounter   uint32               // makes tags unique
	ready        bool                 // it leads to the right LUN
	open         bool                 // it takes requests
	pause        bool                 // backing off from a busy target
	rank         rank                 // by its ALUA state
	alua         bool                 // the target supports ALUA, so rank may change
	resets       map[uint32]chan byte // that wait for their answers, by tag
	lastReceived time.Time
	pinged       bool
	scanning     bool // a rescan is running
	rescanDue    bool // the LUN has changed since the last scan began

	lun      uint16     // first two bytes of the LUN's address
	port     targetPort // at which the session ends
	depth    int        // queue depth
	streak   int        // commands that have succeeded since depth changed
	enrolled uint64     // the key that it has registered, and verified since the last revalidate or Register
}

var (
	errNoResponse     = errors.New("the target gives no sign")
	errCommandTimeout = errors.New("the target does not end a command")
	errFlood          = errors.New("the target wants answers and does not take them")
)

func newSession(d *Disk, l *link) *session {
	s := &session{d: d, link: l, gone: make(chan struct{}), cleanedUp: make(chan struct{}), resets: map[uint32]chan byte{}, lastReceived: time.Now()}
	s.lun, s.depth = samAddress(d.config.LUN), slots
	s.more.L = &d.mu
	return s
}

// serve runs until the connection has failed and the session's goroutines have ended.
func (s *session) serve() {
	var parts sync.WaitGroup
	parts.Go(s.write)
	parts.Go(s.watchdog)
	err := s.read()
	s.d.mu.Lock()
	s.fail(err)
	s.d.mu.Unlock()
	parts.Wait()
}

// fail ends the session. The disk is locked.
func (s *session) fail(err error) {
	if s.err != nil {
		return
	}
	s.err, s.ready, s.open = err, false, false
	close(s.gone)
	if c, ok := s.Conn.(interface{ SetLinger(seconds int) error }); ok {
		_ = c.SetLinger(0) // or unsent data would be sent when the network is back
	}
	_ = s.Close()
	s.more.Broadcast()
}

// read receives and handles PDUs.
func (s *session) read() error {
	var h pdu.Header
	for {
		data, err := s.readPDU(&h)
		if err != nil {
			return err
		}
		s.d.mu.Lock()
		s.lastReceived, s.pinged = time.Now(), false
		ended, err := s.handlePDU(&h, data)
		if s.solicited.first != nil || s.internal.first != nil || s.again.first != nil || s.d.waiting.first != nil {
			s.more.Signal()
		}
		s.d.mu.Unlock()
		if ended != nil {
			ended.finish(s.d)
		}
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
	s.d.mu.Lock()
	to, err := s.expectData(h)
	s.d.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return nil, s.in.Stream(h, to.write)
}

// write sends the pending PDUs in batches.
func (s *session) write() {
	var sending []byte
	var unsealed []pdu.Segment
	for {
		s.d.mu.Lock()
		for s.err == nil && !s.fill() {
			s.resting = true
			s.more.Wait()
			s.resting = false
		}
		s.out, sending = sending[:0], s.out
		s.unsealed, unsealed = unsealed[:0], s.unsealed
		over := s.err != nil
		s.d.mu.Unlock()
		if over {
			return
		}
		for _, data := range unsealed {
			s.dig.End(sending, data)
		}
		if _, err := s.Write(sending); err != nil {
			s.d.mu.Lock()
			s.fail(err)
			s.d.mu.Unlock()
			return
		}
	}
}

// fill gathers PDUs, and reports whether there are any.
func (s *session) fill() bool {
	for len(s.out) < sendBatch {
		if s.solicited.first != nil {
			s.sendData(s.solicited.first)
		} else if t := s.nextTask(); t != nil {
			s.sendCommand(t)
		} else {
			break
		}
	}
	return len(s.out) > 0
}

// nextTask returns the next task that may be sent, or nil.
func (s *session) nextTask() *task {
	if s.used == slots || int32(s.maxCmdSN-s.cmdSN) < 0 {
		return nil
	}
	return s.d.policy.next(s)
}

// newTag makes a task tag that names a slot.
func (s *session) newTag(slot int) uint32 {
	s.tagCounter = (s.tagCounter + 1) & 0x7fffff
	return s.tagCounter<<8 | uint32(slot)
}

// sendCommand sends a task's SCSI Command PDU, with immediate data.
func (s *session) sendCommand(t *task) {
	slot := 0
	for s.tasks[slot] != nil {
		slot++
	}
	t.tag, t.cmdSN, t.sent, t.abortSent = s.newTag(slot), s.cmdSN, time.Now(), false
	s.tasks[slot], s.used, s.cmdSN = t, s.used+1, s.cmdSN+1
	s.load += int(t.n)
	t.effects++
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
	if t.cdb[0] != reportLUNs { // which addresses the target, not the LUN
		s.address(h)
	}
	h.Set(pdu.AtTransfer, t.n)
	h.Set(pdu.AtCmdSN, t.cmdSN)
	copy(h[32:], t.cdb[:])
	t.got, t.r2t, t.cursor = 0, r2t{}, cursor{t.pieces, t.from}
	s.put(t, now)
	t.got = uint32(now)
}

// sendData sends the next Data-Out PDU for an R2T.
func (s *session) sendData(t *task) {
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
		s.solicited.pop()
	}
}

// put adds a PDU of which head is the header, with the next n bytes of a task's data. The
// copy makes the digest right, whatever a guest does to its memory meanwhile.
func (s *session) put(t *task, n int) {
	h := &s.head
	h.Set(pdu.AtTask, t.tag)
	h.Set(pdu.AtExpStatSN, s.statSN)
	var data pdu.Segment
	if s.out, data = s.dig.Begin(s.out, h, n); n > 0 {
		t.cursor.read(data.In(s.out))
		s.unsealed = append(s.unsealed, data)
	}
}

// sendImmediate sends a PDU without data for immediate delivery.
func (s *session) sendImmediate(h *pdu.Header) {
	h[0] |= pdu.Immediate
	h[1] |= pdu.Final
	h.Set(pdu.AtCmdSN, s.cmdSN)
	h.Set(pdu.AtExpStatSN, s.statSN)
	s.out = s.dig.Append(s.out, h, nil)
	s.more.Signal()
}

// watchdog pings a silent target, and fails the session on a timeout.
func (s *session) watchdog() {
	limits := &s.d.config.timeouts
	timer := time.NewTimer(limits.nopInterval)
	defer timer.Stop()
	for {
		select {
		case <-s.gone:
			return
		case <-timer.C:
		}
		s.d.mu.Lock()
		now := time.Now()
		next := s.lastReceived.Add(limits.nopInterval)
		switch {
		case s.commandTimedOut(now):
			s.fail(fmt.Errorf("%w within %v", errCommandTimeout, limits.command))
		case now.Sub(s.lastReceived) >= limits.nopTimeout:
			s.fail(fmt.Errorf("%w for %v", errNoResponse, limits.nopTimeout))
		case now.Sub(s.lastReceived) >= limits.nopInterval:
			if !s.pinged {
				s.ping()
			}
			next = s.lastReceived.Add(limits.nopTimeout)
		}
		s.d.policy.tick(s, now)
		s.d.mu.Unlock()
		timer.Reset(min(next.Sub(now), limits.nopInterval))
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
const pingTag = 0xff

// commandTimedOut reports whether a command has been in flight for too long.
func (s *session) commandTimedOut(now time.Time) bool {
	limits := &s.d.config.timeouts
	for _, t := range s.tasks {
		if t != nil && (now.Sub(t.sent) > limits.command || t.abortSent && now.Sub(t.sent) > limits.connect) {
			return true
		}
	}
	return false
}

// abort sends ABORT TASK. The response has the task's tag with abortBit.
func (s *session) abort(t *task) {
	const abortTask = 1
	t.abortSent, t.sent = true, time.Now()
	h := pdu.Header{0: byte(pdu.TaskReq), 1: abortTask}
	s.address(&h)
	h.Set(pdu.AtTask, t.tag|abortBit)
	h.Set(20, t.tag)
	h.Set(32, t.cmdSN)
	s.sendImmediate(&h)
}

const abortBit = 1 << 31

// execOnce runs an internal command, which reads into in or writes out. It returns the number of
// bytes transferred.
func (s *session) execOnce(c cdb, in []byte, out ...[]byte) (int, error) {
	t := &task{cdb: c, n: uint32(len(in)), pieces: [][]byte{in}, reply: make(chan struct{}, 1)}
	if len(out) > 0 {
		t.write, t.pieces, t.n = true, out, uint32(block.Bytes(out))
	}
	s.d.mu.Lock()
	if err := s.err; err != nil {
		s.d.mu.Unlock()
		return 0, err
	}
	s.internal.push(t)
	s.more.Signal()
	s.d.mu.Unlock()
	<-t.reply
	return int(t.got), t.err
}

// reclaimTasks empties a session that has ended. It returns the tasks that must not be retried, and
// requeues the others in the order in which they were sent. staleWrites says that the target may
// still execute writes. The disk is locked.
func (s *session) reclaimTasks() (over list, staleWrites bool) {
	for t := s.internal.pop(); t != nil; t = s.internal.pop() {
		t.err = s.err
		over.push(t)
	}
	for t := s.again.pop(); t != nil; t = s.again.pop() {
		t.err = t.undelivered()
		over.push(t)
	}
	for s.used > 0 {
		var last *task
		for _, t := range s.tasks {
			if t != nil && (last == nil || int32(t.cmdSN-last.cmdSN) > 0) {
				last = t
			}
		}
		s.release(last)
		staleWrites = staleWrites || last.write
		if last.request == nil {
			last.err = s.err
			over.push(last)
		} else if s.d.policy.resend(s, last) != nil {
			over.push(last)
		}
	}
	return over, staleWrites
}

// release takes a task out of its slot.
func (s *session) release(t *task) {
	if t.r2t.n != 0 {
		s.solicited.take(func(o *task) bool { return o == t })
	}
	s.tasks[t.tag&0xff] = nil
	s.used, s.load = s.used-1, s.load-int(t.n)
}
