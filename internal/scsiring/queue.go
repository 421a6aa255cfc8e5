package scsiring

import (
	"errors"
	"fmt"
	"sync"
)

// These times are in seconds, counted from a command's timeout.
const (
	// Grace is how long a command may stay unanswered while Linux recovers.
	// megaraid_sas extends the timeout to 180 s, waits as long again, and gives
	// the firmware 180 s to restart. mpi3mr allows 510 s for its reset, after
	// 60 s for each of two task management functions. The heartbeat detects a
	// VM that has died.
	Grace = 11 * 60
	// overdue is the time after which a late command is reported. It is also
	// the time by which a queue with waiting commands must have been started.
	overdue = 10
)

// ErrProtocol says that the driver VM has broken the rules of the queue.
var ErrProtocol = errors.New("the driver VM has sent an invalid message")

// Events are the calls of a Queue to its owner. They must not block.
type Events struct {
	// PathsChanged is called when OpList would return something else, and after Start.
	PathsChanged func()
	// Failed is called once if the driver VM breaks the protocol or leaves a command unanswered. The
	// queue has stopped by then.
	Failed func(error)
	// Slow is called when commands begin to stay in Linux beyond their
	// timeouts. It may be nil.
	Slow func(error)
}

// Queue is Ringo's end of a queue, for one run of a driver VM. Commands wait until it is started.
type Queue struct {
	events Events

	mu        sync.Mutex
	shared    *header // nil unless it is running
	pages     [][]byte
	interrupt func()
	stopped   bool
	closed    bool

	buffers   buffers
	sent      [Slots]*Command
	tags      [Slots]uint16
	tagged    bool     // the driver VM returns the tags
	slow      bool     // a command was overdue at the last tick
	free      []uint16 // slots
	waiting   list     // for a slot or a buffer
	submitted uint32
	completed uint32
	paths     uint32
	tick      uint32
}

// NewQueue returns a queue that is not started.
func NewQueue(e Events) *Queue {
	q := &Queue{events: e, free: make([]uint16, Slots)}
	for i := range q.free {
		q.free[i] = uint16(Slots - 1 - i)
	}
	return q
}

// Start gives the queue its memory, as pages of PageBytes. It is used until Stop. interrupt wakes the
// driver VM; it is called with the queue locked.
func (q *Queue) Start(version uint32, pages [][]byte, interrupt func()) {
	q.mu.Lock()
	var err error
	switch {
	case version != Version:
		err = fmt.Errorf("the driver pack has version %d of the disk protocol, and this image version %d", version, Version)
	case q.shared != nil || q.stopped:
		err = fmt.Errorf("%w: a second start", ErrProtocol)
	case len(pages) < MinPages || len(pages) > MaxPages:
		err = fmt.Errorf("%w: %d pages", ErrProtocol, len(pages))
	default:
		q.shared = headerOf(pages[0])
		q.pages = pages
		q.buffers = newBuffers(len(pages))
		q.interrupt = interrupt
		q.tagged = q.shared.tagged.Load() != 0
		q.send()
	}
	q.mu.Unlock()
	if err != nil {
		q.Fail(err)
		return
	}
	q.events.PathsChanged()
}

// Submit queues a command of up to MaxTransfer bytes.
func (q *Queue) Submit(c *Command) {
	q.mu.Lock()
	closed := q.closed
	if !closed {
		c.deadline = q.tick + uint32(c.Timeout)
		q.waiting.push(c)
		q.send()
	}
	q.mu.Unlock()
	if closed {
		c.Reply = Reply{Outcome: NoPath}
		c.Done()
	}
}

// send moves waiting commands into the ring, in order, so that small ones cannot starve large ones.
func (q *Queue) send() {
	before := q.submitted
	for q.shared != nil && q.waiting.first != nil && len(q.free) > 0 {
		c, ok := q.waiting.first, false
		if c.Offset, ok = q.buffers.alloc(c.Length); !ok {
			break
		}
		q.waiting.pop()
		if c.Op == OpDataOut {
			c.copy(q.buffer(c))
		} else if c.Clear {
			clear(q.buffer(c))
		}
		slot := q.free[len(q.free)-1]
		q.free = q.free[:len(q.free)-1]
		q.sent[slot], c.deadline = c, q.tick+uint32(c.Timeout)
		q.shared.slots[slot].Request = c.Request
		q.tags[slot]++
		q.shared.tags[slot], q.shared.slots[slot].Outcome = q.tags[slot], unanswered
		q.shared.submissions[q.submitted%Slots] = slot
		q.submitted++
	}
	if q.submitted != before {
		q.shared.submitted.Store(q.submitted)
		if q.shared.sleeping.Load() != 0 && q.shared.sleeping.Swap(0) != 0 {
			q.interrupt()
		}
	}
}

func (q *Queue) buffer(c *Command) []byte {
	return q.pages[c.Offset/PageBytes][c.Offset%PageBytes:][:c.Length]
}

// Doorbell completes the commands that the driver VM has answered.
func (q *Queue) Doorbell() {
	q.mu.Lock()
	if q.shared == nil {
		q.mu.Unlock()
		return
	}
	paths := q.shared.paths.Load()
	changed := paths != q.paths
	q.paths = paths
	done, err := q.collect()
	if err == nil {
		q.send()
	}
	q.mu.Unlock()
	if err != nil {
		q.Fail(err)
	} else if changed {
		q.events.PathsChanged()
	}
	done.finish()
}

// collect takes the replies out of the ring. It ends after Slots of them at most, since a slot is
// not sent again meanwhile.
func (q *Queue) collect() (done list, err error) {
	for end := q.shared.completed.Load(); q.completed != end; q.completed++ {
		slot := q.shared.completions[q.completed%Slots]
		if slot >= Slots || q.sent[slot] == nil {
			return done, fmt.Errorf("%w: a reply for slot %d, which has no command", ErrProtocol, slot)
		}
		if q.tagged && q.shared.completionTags[q.completed%Slots] != q.tags[slot] {
			return done, fmt.Errorf("%w: a reply for an earlier command of slot %d", ErrProtocol, slot)
		}
		c := q.sent[slot]
		c.Reply = q.shared.slots[slot].Reply
		r := &c.Reply
		if r.Outcome > Lost || int(r.SenseLength) > len(r.Sense) || r.Residual > c.Length {
			return done, fmt.Errorf("%w: outcome %d, %d bytes of sense data, %d of %d bytes left", ErrProtocol, r.Outcome, r.SenseLength, r.Residual, c.Length)
		}
		if c.Op != OpDataOut && r.hasData() {
			c.copy(q.buffer(c)[:c.Length-r.Residual])
		}
		q.buffers.free(c.Offset, c.Length)
		q.sent[slot], q.free = nil, append(q.free, slot)
		done.push(c)
	}
	return done, nil
}

// Tick is called once a second. It fails the queue if a command has outlasted Grace.
func (q *Queue) Tick() {
	q.mu.Lock()
	q.tick++
	var late error
	fatal := false
	if c := q.waiting.first; q.shared == nil && c != nil && q.tick > c.deadline+overdue {
		late, fatal = fmt.Errorf("a SCSI queue is not started after %d s", c.Timeout+overdue), true
	} else if c := q.firstDue(); c != nil && q.tick > c.deadline+overdue {
		late = fmt.Errorf("no answer to SCSI command %#02x within %d s", c.CDB[0], uint32(c.Timeout)+q.tick-1-c.deadline)
		fatal = q.tick > c.deadline+Grace
	}
	report := late != nil && !q.slow && q.events.Slow != nil
	q.slow = late != nil
	q.mu.Unlock()
	if fatal {
		q.Fail(late)
	} else if report {
		q.events.Slow(late)
	}
}

// firstDue returns the command in the ring with the earliest deadline, or nil.
func (q *Queue) firstDue() (first *Command) {
	for _, c := range &q.sent {
		if c != nil && (first == nil || c.deadline < first.deadline) {
			first = c
		}
	}
	return first
}

// Fail stops the queue and tells its owner why, unless it has stopped before.
func (q *Queue) Fail(err error) {
	if q.Stop() {
		q.events.Failed(err)
	}
}

// Stop ends the use of the driver VM's memory for good, and reports whether this call did so. The
// commands stay in the queue: the adapter may still execute them.
func (q *Queue) Stop() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	first := !q.stopped
	q.stopped, q.shared, q.pages = true, nil, nil
	return first
}

// Close stops the queue and returns its commands: as Lost if the driver VM had them, else, like all
// later ones, as NoPath.
func (q *Queue) Close() {
	q.Stop()
	q.mu.Lock()
	var done list
	for slot, c := range q.sent {
		if c != nil {
			c.Reply, q.sent[slot] = Reply{Outcome: Lost}, nil
			done.push(c)
		}
	}
	for c := q.waiting.pop(); c != nil; c = q.waiting.pop() {
		c.Reply = Reply{Outcome: NoPath}
		done.push(c)
	}
	q.closed = true
	q.mu.Unlock()
	done.finish()
}
