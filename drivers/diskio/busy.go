package diskio

import "time"

const (
	// busyDelay is the time after which commands that ended with ErrBusy are sent again.
	busyDelay = 20 * time.Millisecond
	// busyTicks is for how many ticks of the watch one command is repeated while the device is busy, as in Linux's
	// sd.
	busyTicks = 180
)

// postpone keeps a command in its slot to be sent again later, and reports whether it may be.
func (q *queue) postpone(s *slot) bool {
	now := q.c.tick.Load() + 1
	if s.busySince == 0 {
		s.busySince = now
	}
	if now-s.busySince >= busyTicks {
		return false
	}
	s.postponed, s.aborted = true, false
	if !q.resendDue {
		q.resendDue = true
		time.AfterFunc(busyDelay, q.resend)
	}
	return true
}

// resend sends the postponed commands. A reset that is under way does so itself.
func (q *queue) resend() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.resendDue = false
	if q.paused || q.c.dead.Load() {
		return
	}
	for id := range q.slots {
		if q.slots[id].postponed {
			q.send(id)
		}
	}
	q.tell()
}
