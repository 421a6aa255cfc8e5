package rtc

import "time"

const (
	// maxLostSeconds bounds the periodic interrupts that are owed.
	maxLostSeconds = 10
	// catchUpSpeed is how many times as often they come until none is.
	catchUpSpeed = 4
)

// lostTicks are periodic interrupts that fell into one which the guest had not acknowledged yet.
type lostTicks struct {
	ticks uint64
	next  time.Duration // when one may be made up
}

// CatchUp makes lost periodic interrupts up, for a guest that keeps time by counting them. It is
// called before the device is used.
func (r *RTC) CatchUp() { r.catchUp = true }

// countLost notes those up to period n.
func (r *RTC) countLost(n uint64) {
	s := &r.state
	if !r.catchUp || s.b&bPIE == 0 {
		s.lost = lostTicks{}
		return
	}
	if n <= s.periods {
		return
	}
	lost := n - s.periods
	if s.c&cPF == 0 {
		lost-- // that one sets the flag
	}
	s.lost.ticks = min(s.lost.ticks+lost, maxLostSeconds*r.frequency())
}

// makeUp sets the flag for one that is owed, if it is time.
func (r *RTC) makeUp() {
	if s := &r.state; s.lost.ticks != 0 && s.c&cPF == 0 && r.at.now >= s.lost.next {
		s.lost.ticks--
		s.c |= cPF
	}
}

// acknowledged delays the next one: a handler may read register C until that is clear.
func (r *RTC) acknowledged() {
	if s := &r.state; s.lost.ticks != 0 && s.c&cPF != 0 {
		s.lost.next = r.at.now + time.Second/time.Duration(catchUpSpeed*r.frequency())
	}
}

// rescale keeps the time that is owed when the frequency changes.
func (l *lostTicks) rescale(from, to uint64) { l.ticks = l.ticks * to / max(from, 1) }
