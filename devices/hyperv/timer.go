package hyperv

import (
	"encoding/binary"
	"time"
)

const (
	timers = 4
	// minInterval bounds how often a vCPU's timers wake a host CPU, in ticks.
	minInterval = uint64(100 * time.Microsecond / tick)
	// longestWait is when a timer that is far off is looked at again.
	longestWait = uint64(time.Hour / tick)
)

// A timer's configuration.
const (
	timerEnabled     = 1 << 0
	timerPeriodic    = 1 << 1
	timerAutoEnable  = 1 << 3
	timerVectorShift = 4
	timerDirect      = 1 << 12 // it interrupts without a message
	timerSourceShift = 16
)

const messageTimerExpired = 0x8000_0010

// timer is a synthetic timer. Periods that the guest has missed are skipped, as for a lazy one.
type timer struct {
	config, count uint64
	due           uint64 // the reference time of the next expiry, while it is enabled
	expired       uint64 // the time of an expiry whose message waits for its slot, or 0
}

func (t *timer) source() uint8 { return uint8(t.config>>timerSourceShift) % sources }

// restart follows a write of the count or of the configuration.
func (t *timer) restart(wroteCount bool, now uint64) {
	switch {
	case wroteCount && t.count == 0:
		t.config &^= timerEnabled
	case wroteCount && t.config&timerAutoEnable != 0:
		t.config |= timerEnabled
	}
	if t.config&timerDirect == 0 && t.source() == 0 {
		t.config &^= timerEnabled
	}
	t.due, t.expired = t.count, 0
	if t.config&timerPeriodic != 0 {
		t.due = now + min(t.count, ^now)
	}
}

func (t *timer) running() bool { return t.config&timerEnabled != 0 && t.count != 0 }

// expire notes that the timer is due, and moves on.
func (t *timer) expire(now uint64) {
	if t.expired == 0 {
		t.expired = t.due
	}
	if t.config&timerPeriodic == 0 {
		t.config &^= timerEnabled
		return
	}
	t.due = now + min(t.count-(now-t.due)%t.count, ^now)
}

// runTimers signals what is due, and sets the host's timer for the rest. mu is held.
func (p *processor) runTimers() {
	now, next := p.h.reference.now(), ^uint64(0)
	for i := range p.timers {
		t := &p.timers[i]
		if t.running() && t.due <= now {
			t.expire(now)
		}
		if t.expired != 0 && p.signal(i, now) {
			t.expired = 0
		}
		if t.running() {
			next = min(next, t.due)
		}
	}
	if next == ^uint64(0) {
		p.wake.Stop()
		return
	}
	p.wake.Reset(time.Duration(min(max(next, p.woken+minInterval)-now, longestWait)) * tick)
}

func (p *processor) signal(i int, now uint64) bool {
	t, le := &p.timers[i], binary.LittleEndian
	if t.config&timerDirect != 0 {
		p.interrupt(uint8(t.config >> timerVectorShift))
		return true
	}
	return p.post(t.source(), messageTimerExpired, le.AppendUint64(le.AppendUint64(le.AppendUint64(nil, uint64(i)), t.expired), now))
}
