package diskio

import (
	"errors"
	"fmt"
	"sync"

	"ringo/drivers/dma"
	"ringo/storage/block"
	"ringo/storage/burst"
)

// queue is a Ring with the requests that are under way in it.
type queue struct {
	c      *Controller
	index  int // in c.queues
	ring   Ring
	limits *Limits
	mem    dma.Memory
	// windows are where the device finds the data of each slot; nil: it reaches all of
	// memory.
	windows dma.Windows

	mu        sync.Mutex
	slots     []slot
	free      []uint16  // slots
	cmd       Command   // that is being made
	segments  []Segment // of cmd
	bounce    dma.Block
	bounces   uint32 // pages of bounce that are free, a bit each
	filling   bool   // the last of the free slots is getting a command
	unsaid    bool   // Tell is due
	paused    bool   // while the device is reset
	resendDue bool   // a timer will call resend
	spare     *operation
	waiting   *operation // operations that have no slot yet, in order
	last      **operation
}

// slot is a command under way, or free: then op is nil.
type slot struct {
	op      *operation
	born    uint32 // the watch's tick
	tries   uint8
	aborted bool // or it will be, if abortDue

	postponed bool   // the device was busy, and does not have the command now
	busySince uint32 // the watch's tick after that at which it was busy first, or 0

	abortDue bool
	aborting uint8 // aborts of this slot that the device has, whichever command they were for
	exposed  bool  // the command was sent meanwhile, so one of them may hit it

	bounce uint32 // bit of the page that the data goes through, or 0
	from   cursor // where in the request its data begins, if it does
	bytes  int
}

func (q *queue) tell() {
	if q.unsaid && !q.paused {
		q.unsaid = false
		q.ring.Tell()
	}
}

// send puts the slot's command into the queue.
func (q *queue) send(id int) {
	s := &q.slots[id]
	s.born, s.abortDue, s.exposed = q.c.tick.Load(), false, s.aborting > 0
	s.postponed = false
	q.ring.Send(id)
	q.unsaid = true
}

// reapBatch is how many requests complete under one lock.
const reapBatch = 16

// reap takes in what the device has completed and says whether there was anything.
func (q *queue) reap() bool { return q.take(false) }

// take is reap, also while the device is reset if last is true.
func (q *queue) take(last bool) bool {
	some := false
	for {
		var done [reapBatch]*block.Request
		q.mu.Lock()
		n, found := 0, false
		if last || !q.paused {
			n, found = q.collect(&done)
		}
		q.mu.Unlock()
		burst.FinishAll(done[:n])
		some = some || found
		if n < reapBatch {
			return some
		}
	}
}

// collect reads completions until done is full, and starts what has waited for
// their slots. q.mu is held.
func (q *queue) collect(done *[reapBatch]*block.Request) (n int, found bool) {
	for n < reapBatch {
		id, err, ok := q.ring.Next()
		if !ok {
			break
		}
		found, q.unsaid = true, true
		if uint(id) >= uint(len(q.slots)) || q.slots[id].op == nil || q.slots[id].postponed {
			continue // the device made it up
		}
		if r := q.finish(id, err); r != nil {
			done[n] = r
			n++
		}
	}
	q.settle()
	if q.waiting != nil && !q.paused {
		n = q.startWaiting(done, n)
	}
	q.tell()
	return n, found
}

// maxTries bounds how often a command is sent.
const maxTries = 5

// finish ends a command and gives the request that it was the last of, or nil.
func (q *queue) finish(id int, err error) *block.Request {
	s := &q.slots[id]
	o := s.op
	if err != nil {
		repeat := o.back == 0 && (o.queryCode() == 0 || !s.aborted)
		if errors.Is(err, ErrBusy) && repeat && q.postpone(s) {
			return nil
		}
		if !s.exposed {
			s.tries++
		}
		if errors.Is(err, ErrAgain) && s.tries < maxTries && repeat {
			s.aborted = false
			q.send(id)
			return nil
		}
		o.err = fmt.Errorf("%s: %w", o.disk.Name, err)
		if o.back != 0 {
			o.err = givenBack(o)
		}
	}
	if s.bounce != 0 {
		q.unbounce(s, o)
	}
	q.release(id)
	o.left--
	return q.ended(o)
}

// release makes a slot free.
func (q *queue) release(id int) {
	s := &q.slots[id]
	s.op = nil
	s.tries = 0
	s.aborted = false
	s.abortDue = false
	s.postponed, s.busySince = false, 0
	if q.windows != nil {
		q.windows.Close(id)
	}
	q.free = append(q.free, uint16(id))
}

// settle comes between release and whoever uses the slot or its data next: from then on
// the device does not reach them.
func (q *queue) settle() {
	if q.windows != nil {
		q.windows.Settle()
	}
}
