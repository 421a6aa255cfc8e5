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

// lazyTime is how late such an interrupt may come.
const lazyTime = time.Millisecond

// lazy is a queue's part of this. Queue.mu guards it.
type lazy struct {
	on       bool // the chains that are shown now can wait
	owed     bool
	since    position // where the first is that is owed
	slots    int      // that were shown since
	ringing  bool     // the reminder is set
	reminder devices.Timer
}

// PushLazily gives back chains into which nothing was written, and whose end nobody waits for.
func (q *Queue) PushLazily(chains []*Chain) {
	q.mu.Lock()
	for _, c := range chains {
		c.written, c.tailed = 0, false
		q.done = append(q.done, c)
	}
	q.lazy.on = len(q.done) != 0
	q.flushAny()
}

// owe is told whether the driver wants an interrupt for what was just shown, and tells
// whether it shall have one now. mu is held.
func (q *Queue) owe(wanted bool) bool {
	l := &q.lazy
	if !wanted && !l.owed {
		return false
	}
	from, _ := q.ring.mark()
	if !l.owed {
		l.owed, l.since, l.slots = true, from, 0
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
		l.ringing = true
		l.reminder.Reset(lazyTime)
	}
	return false
}

// remind raises the interrupt that is owed, if the driver still wants it.
func (q *Queue) remind() {
	q.mu.Lock()
	q.lazy.ringing = false
	wanted := q.lazy.owed && q.live
	if wanted {
		_, to := q.ring.mark()
		wanted = q.wants(q.lazy.since, to)
	}
	q.lazy.owed = false
	q.mu.Unlock()
	if wanted {
		q.device.interrupt(int(q.vector.Load()))
	}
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
