package virtio

import (
	"time"

	"ringo/devices"
)

// Interrupts that can wait. A driver that sends a frame wants its buffer back some
// time, and looks for it anyway when it sends the next one or receives an answer. So
// the interrupt for it comes late, and mostly not at all.
//
// None is lost. What was published stays owed until the interrupt is raised, or until
// the driver's event index is no longer among it: a driver moves that only when it has
// looked, and looks once more afterwards. The interrupt is raised when the reminder
// rings, when a quarter of the queue is owed, and before a pause; a reset forgets the
// queue with all its buffers.

// lazyTime is the longest delay of such an interrupt.
const lazyTime = time.Millisecond

// lookEvery is after how many batches the reminder is put off, if the driver has taken what was
// owed. So it does not ring while frames flow, which would take the CPU from a vCPU.
const lookEvery = 8

// lazy is a queue's part of this. Queue.mu guards it.
type lazy struct {
	on       bool // the chains that are shown now can wait
	owed     bool
	since    position // the first used entry that the driver has not been told of
	slots    int      // that were shown since
	batches  int      // that were shown since the reminder was set, or the driver was asked
	ringing  bool     // the reminder is set
	reminder devices.Timer
}

// PushLazily pushes chains without written data, whose completion nobody waits for.
func (q *Queue) PushLazily(chains []*Chain) { q.tell(q.addDoneLazily(chains)) }

func (q *Queue) addDoneLazily(chains []*Chain) flushed {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range chains {
		c.written, c.tailed = 0, false
		q.done = append(q.done, c)
	}
	q.lazy.on = len(q.done) != 0
	return q.flush()
}

// owe takes whether the driver wants an interrupt for the chains just published, and reports whether to
// send one now. mu is held.
func (q *Queue) owe(wanted bool) bool {
	l := &q.lazy
	if !wanted && !l.owed {
		return false
	}
	from, _ := q.ring.mark()
	if !l.owed {
		l.owed, l.since, l.slots = true, from, 0
	}
	l.batches++
	if l.ringing && l.batches >= lookEvery {
		l.batches = 0
		if !q.wants(l.since, from) {
			l.since, l.slots, l.ringing = from, 0, false
		}
	}
	for _, c := range q.done {
		l.slots += max(int(c.slots), 1)
	}
	if l.slots >= int(q.regs.size)/4 {
		if !wanted || q.wants(l.since, from) {
			l.owed = false
			return true
		}
		l.since, l.slots = from, 0 // the driver has looked meanwhile
	}
	if !l.ringing {
		l.ringing, l.batches = true, 0
		l.reminder.Reset(lazyTime)
	}
	return false
}

// remind raises the interrupt that is owed, if the driver still wants it.
func (q *Queue) remind() {
	if q.takeOwed() {
		q.device.interrupt(int(q.vector.Load()))
	}
}

func (q *Queue) takeOwed() (wanted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lazy.ringing = false
	wanted = q.lazy.owed && q.live
	if wanted {
		_, to := q.ring.mark()
		wanted = q.wants(q.lazy.since, to)
	}
	q.lazy.owed = false
	return wanted
}

// wants asks the driver's part of the ring about what was shown from one place to
// another. Where that cannot be read it says true: a needless interrupt does no harm.
// mu is held.
func (q *Queue) wants(from, to position) bool {
	section, ok := q.out.TryOpen()
	if !ok {
		return true
	}
	defer q.device.host.Memory.Leave(section)
	return q.ring.wants(q.out, from, to)
}
