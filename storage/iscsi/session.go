package iscsi

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/iscsi/pdu"
)

// slots is how many commands a session has under way.
const slots = 64

// batch is how many bytes are gathered before they are sent.
const batch = 256 << 10

// session is a connection at work. The disk's lock protects it, so that nothing touches
// the pieces of a request that has been given back.
type session struct {
	*link
	d    *Disk
	more sync.Cond     // there is something to send, or err
	gone chan struct{} // closed with err
	over chan struct{} // closed when nothing of it is left
	err  error         // why it has ended

	out    []byte // to be sent next
	head   pdu.Header
	own    list // commands of ours, which go first
	owing  list // writes whose data the target has asked for
	tasks  [slots]*task
	used   int
	count  uint32               // makes tags new
	ready  bool                 // it leads to the unit
	open   bool                 // it takes requests
	pause  bool                 // but not now: the target has asked for time
	rank   rank                 // how good it is for them
	alua   bool                 // which the target may change
	resets map[uint32]chan byte // that wait for their answers, by tag
	heard  time.Time
	pinged bool
	looks  bool // at the unit, which has changed
	stale  bool // and it has changed again since that began

	lun      uint16     // first two bytes of the unit's address
	port     targetPort // at which the session ends
	depth    int        // how many commands may be under way
	streak   int        // commands that have succeeded since depth changed
	enrolled uint64     // the key that is registered by it, and checked since the last doubt
}

var (
	errSilent = errors.New("the target gives no sign")
	errSlow   = errors.New("the target does not end a command")
	errFlood  = errors.New("the target wants answers and does not take them")
)

func newSession(d *Disk, l *link) *session {
	s := &session{d: d, link: l, gone: make(chan struct{}), over: make(chan struct{}), resets: map[uint32]chan byte{}, heard: time.Now()}
	s.lun, s.depth = usualAddress(d.config.LUN), slots
	s.more.L = &d.mu
	return s
}

// serve works until the connection has failed. Then nothing of the session runs any more.
func (s *session) serve() {
	var parts sync.WaitGroup
	parts.Go(s.write)
	parts.Go(s.watch)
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
		_ = c.SetLinger(0) // or what is not sent yet is sent when the network is back
	}
	_ = s.Close()
	s.more.Broadcast()
}

// read takes what the target sends.
func (s *session) read() error {
	var h pdu.Header
	for {
		data, err := s.in.Read(&h)
		if err != nil {
			return err
		}
		s.d.mu.Lock()
		s.heard, s.pinged = time.Now(), false
		ended, err := s.take(&h, data)
		s.more.Signal()
		s.d.mu.Unlock()
		if ended != nil {
			ended.finish(s.d)
		}
		if err != nil {
			return err
		}
	}
}

// write sends what there is, many PDUs at once.
func (s *session) write() {
	var sending []byte
	for {
		s.d.mu.Lock()
		for s.err == nil && !s.fill() {
			s.more.Wait()
		}
		s.out, sending = sending[:0], s.out
		over := s.err != nil
		s.d.mu.Unlock()
		if over {
			return
		}
		if _, err := s.Write(sending); err != nil {
			s.d.mu.Lock()
			s.fail(err)
			s.d.mu.Unlock()
			return
		}
	}
}

// fill gathers PDUs, and tells whether there are any.
func (s *session) fill() bool {
	for len(s.out) < batch {
		if s.owing.first != nil {
			s.sendData(s.owing.first)
		} else if t := s.nextTask(); t != nil {
			s.sendCommand(t)
		} else {
			break
		}
	}
	return len(s.out) > 0
}

// nextTask is what the target has room for.
func (s *session) nextTask() *task {
	if s.used >= s.depth || int32(s.maxCmdSN-s.cmdSN) < 0 {
		return nil
	}
	if t := s.own.pop(); t != nil || !s.open || s.pause || s.rank != s.d.best || s.rank == useless {
		return t
	}
	switch {
	case !s.mayWrite():
		return s.d.waiting.popFirst(func(t *task) bool { return t.request.Op == block.Read })
	case s.d.ghosts > 0:
		return s.d.waiting.popFirst(func(t *task) bool { return !t.write })
	}
	return s.d.waiting.pop()
}

// newTag makes a task tag that names a slot.
func (s *session) newTag(slot int) uint32 {
	s.count = (s.count + 1) & 0x7fffff
	return s.count<<8 | uint32(slot)
}

// sendCommand gives a task to the target, with as much of its data as may go with it.
func (s *session) sendCommand(t *task) {
	slot := 0
	for s.tasks[slot] != nil {
		slot++
	}
	t.tag, t.cmdSN, t.sent, t.recalled = s.newTag(slot), s.cmdSN, time.Now(), false
	s.tasks[slot], s.used, s.cmdSN = t, s.used+1, s.cmdSN+1
	const simple, reads, writes = 1, 0x40, 0x20
	h := &s.head
	*h = pdu.Header{0: byte(pdu.Command), 1: pdu.Final | simple}
	now := 0
	if t.write {
		h[1] |= writes
		now = min(int(t.n), s.immediate, s.send)
	} else if t.n > 0 {
		h[1] |= reads
	}
	if t.cdb[0] != reportLUNs { // which is a question to the target, not to the unit
		s.address(h)
	}
	h.Set(pdu.AtTransfer, t.n)
	h.Set(pdu.AtCmdSN, t.cmdSN)
	copy(h[32:], t.cdb[:])
	t.got, t.owed = 0, owed{}
	s.put(t, now)
	t.got = uint32(now)
}

// sendData sends the next part of what the target has asked for.
func (s *session) sendData(t *task) {
	o := &t.owed
	n := min(o.n, uint32(s.send))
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
		s.owing.pop()
	}
}

// put adds a PDU of which head is the header, with the next n bytes of a task's data. The
// copy makes the digest right, whatever a guest does to its memory meanwhile.
func (s *session) put(t *task, n int) {
	h := &s.head
	h.Set(pdu.AtTask, t.tag)
	h.Set(pdu.AtExpStatSN, s.statSN)
	var room []byte
	s.out, room = s.dig.Begin(s.out, h, n)
	if n > 0 {
		t.copyOut(room, t.owed.from)
	}
	s.out = s.dig.End(s.out, n)
}

// control sends a PDU that is no command and has no data. It does not wait for its turn.
func (s *session) control(h *pdu.Header) {
	h[0] |= pdu.Immediate
	h[1] |= pdu.Final
	h.Set(pdu.AtCmdSN, s.cmdSN)
	h.Set(pdu.AtExpStatSN, s.statSN)
	s.out = s.dig.Append(s.out, h, nil)
	s.more.Signal()
}

// watch gives the session up when the target is silent.
func (s *session) watch() {
	limits := &s.d.config.times
	timer := time.NewTimer(limits.quiet)
	defer timer.Stop()
	for {
		select {
		case <-s.gone:
			return
		case <-timer.C:
		}
		s.d.mu.Lock()
		now := time.Now()
		next := s.heard.Add(limits.quiet)
		switch {
		case s.late(now):
			s.fail(fmt.Errorf("%w within %v", errSlow, limits.command))
		case now.Sub(s.heard) >= limits.dead:
			s.fail(fmt.Errorf("%w for %v", errSilent, limits.dead))
		case now.Sub(s.heard) >= limits.quiet:
			if !s.pinged {
				s.ping()
			}
			next = s.heard.Add(limits.dead)
		}
		s.d.mu.Unlock()
		timer.Reset(min(next.Sub(now), limits.quiet))
	}
}

// ping asks the target for a sign.
func (s *session) ping() {
	h := pdu.Header{0: byte(pdu.NopOut)}
	h.Set(pdu.AtTask, pingTag)
	h.Set(pdu.AtTransfer, pdu.NoTag)
	s.control(&h)
	s.pinged = true
}

// pingTag is no task's, as slots are fewer.
const pingTag = 0xff

// late tells whether a command has been under way for too long.
func (s *session) late(now time.Time) bool {
	limits := &s.d.config.times
	for _, t := range s.tasks {
		if t != nil && (now.Sub(t.sent) > limits.command || t.recalled && now.Sub(t.sent) > limits.connect) {
			return true
		}
	}
	return false
}

// abort asks the target to forget a task. The answer has the same tag with abortBit.
func (s *session) abort(t *task) {
	const abortTask = 1
	t.recalled, t.sent = true, time.Now()
	h := pdu.Header{0: byte(pdu.TaskReq), 1: abortTask}
	s.address(&h)
	h.Set(pdu.AtTask, t.tag|abortBit)
	h.Set(20, t.tag)
	h.Set(32, t.cmdSN)
	s.control(&h)
}

const abortBit = 1 << 31

// do carries out a command of our own, which reads or has data to write. It gives how
// many bytes have come.
func (s *session) do(c cdb, in []byte, out ...[]byte) (int, error) {
	t := &task{cdb: c, n: uint32(len(in)), pieces: [][]byte{in}, reply: make(chan struct{}, 1)}
	if len(out) > 0 {
		t.write, t.pieces, t.n = true, out, uint32(block.Bytes(out))
	}
	s.d.mu.Lock()
	if err := s.err; err != nil {
		s.d.mu.Unlock()
		return 0, err
	}
	s.own.push(t)
	s.more.Signal()
	s.d.mu.Unlock()
	<-t.reply
	return int(t.got), t.err
}

// takeBack empties a session that has ended. The disk is locked. It gives the tasks that
// nobody is to do again; the others wait, in the order in which they were sent. ghost
// tells that the target may still carry out writes.
func (s *session) takeBack() (over list, ghost bool) {
	for t := s.own.pop(); t != nil; t = s.own.pop() {
		t.err = s.err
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
		ghost = ghost || last.write
		if last.request == nil {
			last.err = s.err
			over.push(last)
		} else if s.d.requeue(last) != nil {
			over.push(last)
		}
	}
	return over, ghost
}

// release takes a task out of its slot.
func (s *session) release(t *task) {
	if t.owed.n != 0 {
		s.owing.take(func(o *task) bool { return o == t })
	}
	s.tasks[t.tag&0xff] = nil
	s.used--
}
