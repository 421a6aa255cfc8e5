package scsi

import (
	"errors"
	"sync"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
)

// Session is a path from one Connect until its link fails. The disk's lock protects it, so that
// nothing touches the pieces of a request that has completed.
type Session struct {
	link      Link
	d         *Disk
	more      sync.Cond     // signals something to send, or err
	gone      chan struct{} // closed when err is set
	cleanedUp chan struct{} // closed when its goroutines have ended and its tasks are requeued
	err       error         // why it has ended

	resting   bool    // the sender waits for more
	internal  list    // the initiator's own commands, which go first
	again     list    // a Registry's requests that have begun on this session, and go on there
	ended     list    // tasks that Unlock completes
	tasks     []*task // by slot; it grows with the queue
	free      []int   // slots
	used      int
	load      int    // bytes of the tasks
	sequence  uint32 // counts the commands
	ready     bool   // it leads to the right LUN
	open      bool   // it takes requests
	pause     bool   // backing off from a busy target
	rank      rank   // by its ALUA state
	alua      bool   // the target supports ALUA, so rank may change
	scanning  bool   // a rescan is running
	rescanDue bool   // the LUN has changed since the last scan began

	lun      uint16     // first two bytes of the LUN's address
	group    int        // the link's portal group tag
	limit    uint32     // the link's MaxTransfer
	port     targetPort // at which the session ends
	depth    int        // queue depth
	streak   int        // commands that have succeeded since depth changed
	enrolled uint64     // the key that it has registered, and verified since the last revalidate or Register
}

// Timeouts with which a link fails its session.
var (
	ErrNoResponse     = errors.New("the target gives no sign")
	ErrCommandTimeout = errors.New("the target does not end a command")
)

func newSession(d *Disk, l Link) *Session {
	s := &Session{d: d, link: l, group: l.Group(), limit: l.MaxTransfer(), gone: make(chan struct{}), cleanedUp: make(chan struct{})}
	s.lun, s.depth = samAddress(d.config.LUN), MaxSlots
	s.more.L = &d.mu
	l.Attach(s)
	return s
}

// Lock locks the session, and with it the disk and its other sessions.
func (s *Session) Lock() { s.d.mu.Lock() }

// Unlock unlocks the session, and completes the requests that have ended meanwhile.
func (s *Session) Unlock() { s.UnlockIn(nil) }

// UnlockIn unlocks the session like Unlock, and delivers the completions as part of a burst, which may be nil.
func (s *Session) UnlockIn(b *burst.Burst) {
	over := s.ended
	s.ended = list{}
	s.d.mu.Unlock()
	s.d.finishIn(over, b)
}

// Fail ends the session. It is locked.
func (s *Session) Fail(err error) {
	if s.err != nil {
		return
	}
	s.err, s.ready, s.open = err, false, false
	close(s.gone)
	s.link.Drop()
	s.more.Broadcast()
}

// End takes the lock and fails the session.
func (s *Session) End(err error) {
	s.d.mu.Lock()
	s.Fail(err)
	s.d.mu.Unlock()
}

// Withdraw leaves the requests to other paths while the link of an ended session waits for its commands.
// The session is locked.
func (s *Session) Withdraw() { s.d.updatePaths() }

// Err returns why the session has ended, or nil. It is locked.
func (s *Session) Err() error { return s.err }

// Gone is closed when the session has ended.
func (s *Session) Gone() <-chan struct{} { return s.gone }

// Address returns the first two bytes of the LUN's address. The session is locked.
func (s *Session) Address() uint16 { return s.lun }

// Wait unlocks the session until Next may have a command, Wake is called, or the session has ended.
func (s *Session) Wait() {
	s.passOn()
	s.resting = true
	s.more.Wait()
	s.resting = false
}

// Wake ends Wait.
func (s *Session) Wake() { s.more.Signal() }

// Pending reports whether commands wait to be sent. The session is locked.
func (s *Session) Pending() bool {
	return s.internal.first != nil || s.again.first != nil || s.d.waiting.first != nil
}

// Next gives a slot to the next command that may be sent, and reports whether there is one. The
// session is locked.
func (s *Session) Next(c *Command) bool {
	if s.used >= s.slots() || !s.link.Ready() {
		return false
	}
	t := s.d.policy.next(s)
	if t == nil {
		return false
	}
	if s.limit != 0 && t.n > s.limit && t.request != nil {
		u := s.d.lun
		u.transfer = min(u.transfer, uint64(s.limit))
		t.prepare(&u)
	}
	slot := len(s.tasks)
	if last := len(s.free) - 1; last >= 0 {
		slot, s.free = s.free[last], s.free[:last]
	} else {
		s.tasks = append(s.tasks, nil)
	}
	t.slot = slot
	t.sequence = s.sequence
	t.sent = time.Now()
	t.abortSent = false
	t.got = 0
	s.tasks[slot], s.used, s.sequence = t, s.used+1, s.sequence+1
	s.load += int(t.n)
	t.effects++
	c.Slot = slot
	c.CDB = t.cdb
	c.Write = t.write
	c.Pieces = t.pieces
	c.Skip = t.from
	c.Length = t.n
	return true
}

// Complete ends the command in a slot with the target's status. The session is locked.
func (s *Session) Complete(slot int, status byte, senseData []byte, transferred uint32) {
	t := s.tasks[slot]
	t.got = transferred
	if s.complete(t, status, parseSense(senseData)) != nil {
		s.ended.push(t)
	}
}

// Aborted ends the command in a slot without a status. It may have been executed, and is not
// executed later. The session is locked.
func (s *Session) Aborted(slot int) {
	t := s.tasks[slot]
	s.release(t)
	if t.request == nil {
		t.err = errTaskAborted
	} else if s.d.policy.resend(s, t) == nil {
		return
	}
	s.ended.push(t)
}

// Attention handles a unit attention that has come without a command. The session is locked.
func (s *Session) Attention(senseData []byte) {
	s.unitAttention(parseSense(senseData).Code, s.sequence)
}

// Overdue reports whether a command or its abort has been in flight for too long. The session is
// locked.
func (s *Session) Overdue(now time.Time) bool {
	limits := &s.d.config.Timeouts
	for _, t := range s.tasks {
		if t != nil && (now.Sub(t.sent) > limits.Command || t.abortSent && now.Sub(t.sent) > limits.Connect) {
			return true
		}
	}
	return false
}

// Tick is called by the link at least once per NopInterval. The session is locked.
func (s *Session) Tick(now time.Time) { s.d.policy.tick(s, now) }

// abort asks the link to abort a task. The disk is locked.
func (s *Session) abort(t *task) {
	t.abortSent, t.sent = true, time.Now()
	s.link.Abort(t.slot)
}

// ExecOnce runs an internal command, which reads into in or writes out. It returns the number of
// bytes transferred.
func (s *Session) ExecOnce(c CDB, in []byte, out ...[]byte) (int, error) {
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
func (s *Session) reclaimTasks() (over list, staleWrites bool) {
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
			if t != nil && (last == nil || int32(t.sequence-last.sequence) > 0) {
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
func (s *Session) release(t *task) {
	s.tasks[t.slot], s.free = nil, append(s.free, t.slot)
	s.used, s.load = s.used-1, s.load-int(t.n)
}
