package rtc

import (
	"math"
	"math/bits"
	"sync"
	"time"

	"ringo/devices"
)

// RTC is the clock and its CMOS memory.
type RTC struct {
	devices.Passive
	clock   devices.Clock
	timer   devices.Timer
	irq     devices.Output
	cmos    Memory
	onSet   func() // or nil
	catchUp bool   // lost periodic interrupts are made up

	mu    sync.Mutex
	at    instant // when the operation that holds mu has read the clock
	state state
}

// An instant is one reading of the clock. The flags and the timer are computed from the same reading, so no event falls
// between them.
type instant struct {
	now  time.Duration
	wall time.Time
}

// lock takes mu and reads the clock.
func (r *RTC) lock() {
	r.mu.Lock()
	r.readClock()
}

func (r *RTC) readClock() { r.at = instant{r.clock.Now(), r.clock.Wall()} }

// state is version 1 of the saved state.
type state struct {
	index   uint8
	b, c    uint8 // registers; C without IRQF
	mem     [numLocations]uint8
	offset  int64     // seconds that the guest's time is ahead of wall time
	nanos   int64     // and nanoseconds, 0 to a second
	stopped bool      // B.SET or the divider holds the clock:
	edit    calendar  // then this is the time
	second  int64     // the second that flags UF and AF know of
	periods uint64    // periods since the clock's start that PF knows of
	lost    lostTicks // not saved
}

// New makes a clock that shows the wall time. irq is IRQ 8.
func New(clock devices.Clock, irq devices.Line, m Memory) *RTC {
	r := &RTC{clock: clock, irq: devices.NewOutput(irq), cmos: m}
	r.timer = clock.NewTimer(r.due)
	r.state.b = bReset
	r.state.mem[locA] = aReset
	m.fill(&r.state.mem)
	r.readClock()
	r.state.second = r.now().Unix()
	return r
}

// Name is "rtc".
func (r *RTC) Name() string { return "rtc" }

// Reset clears the interrupt enables and flags; battery-backed memory and the
// time stay.
func (r *RTC) Reset() {
	r.lock()
	defer r.mu.Unlock()
	r.state.b &^= bPIE | bAIE | bUIE
	r.state.c = 0
	r.update()
}

// Resume looks at the time again: it has gone on during a pause, and an alarm
// may be due sooner than the timer knows.
func (r *RTC) Resume() error {
	r.timer.Reset(0)
	return nil
}

// Close stops the timer for good.
func (r *RTC) Close() error {
	r.timer.Stop()
	return nil
}

// now is the guest's time while the clock is not stopped.
func (r *RTC) now() time.Time {
	w := r.at.wall
	return time.Unix(w.Unix()+r.state.offset, int64(w.Nanosecond())+r.state.nanos).UTC()
}

// setTime makes the guest's time sec and nanos now.
func (r *RTC) setTime(sec, nanos int64) {
	w := r.at.wall
	s := &r.state
	s.offset, s.nanos = sec-w.Unix(), nanos-int64(w.Nanosecond())
	if s.nanos < 0 {
		s.offset, s.nanos = s.offset-1, s.nanos+secNanos
	}
	s.second = sec
	if r.onSet != nil {
		r.onSet()
	}
}

// Keep starts the clock ahead of the wall time by offset, and calls changed, with a lock held,
// whenever the guest sets it. It is called before the device is used.
func (r *RTC) Keep(offset time.Duration, changed func()) {
	r.lock()
	defer r.mu.Unlock()
	r.state.offset, r.onSet = int64(offset/time.Second), changed
	r.state.second = r.now().Unix()
}

// Offset is by how much the clock is ahead of the wall time, in whole seconds and within a century.
func (r *RTC) Offset() time.Duration {
	const century = 100 * 365 * 24 * 3600
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Duration(max(min(r.state.offset, century), -century)) * time.Second
}

// frequency is the periodic interrupt's rate in Hz; 0 is off.
func (r *RTC) frequency() uint64 {
	switch rate := r.state.mem[locA] & aRate; rate {
	case 0:
		return 0
	case 1, 2: // as 8 and 9
		return 1 << (9 - rate)
	default:
		return 32768 >> (rate - 1)
	}
}

// period is the number of the current period of the periodic interrupt.
func (r *RTC) period() uint64 {
	hi, lo := bits.Mul64(uint64(max(r.at.now, 0)), r.frequency())
	q, _ := bits.Div64(hi, lo, secNanos)
	return q
}

// sync sets the flags of what has happened since it was called last.
func (r *RTC) sync() {
	s := &r.state
	n := r.period()
	r.countLost(n)
	if n != s.periods {
		s.periods = n
		s.c |= cPF
	}
	r.makeUp()
	if s.stopped {
		return
	}
	now := r.now().Unix()
	if now > s.second {
		s.c |= cUF
		if at, ok := r.nextAlarm(s.second); ok && at <= now {
			s.c |= cAF
		}
	}
	s.second = now // also where the wall time has gone back
}

// alarmRecheck is the longest wait for an alarm. The timer counts monotonic time, so it misses a correction of the wall
// time that brings the alarm closer.
const alarmRecheck = time.Minute

// update does sync, drives the interrupt, and sets the timer for the next
// event that the guest waits for. A flag that is set already needs no timer,
// so a guest that does not read register C costs nothing.
func (r *RTC) update() {
	r.sync()
	s := &r.state
	r.irq.Set(s.b&s.c&cFlags != 0)
	wait, armed := time.Duration(math.MaxInt64), false
	sooner := func(d time.Duration) { wait, armed = min(wait, d), true }
	waiting := s.b &^ s.c
	if f := r.frequency(); waiting&cPF != 0 && f != 0 {
		hi, lo := bits.Mul64(s.periods+1, secNanos)
		at, _ := bits.Div64(hi, lo, f) // no overflow: periods is Now*f/secNanos
		sooner(time.Duration(at+1) - r.at.now)
		if s.lost.ticks != 0 {
			sooner(s.lost.next - r.at.now)
		}
	}
	if !s.stopped {
		left := time.Duration(secNanos - r.now().Nanosecond())
		if waiting&cUF != 0 {
			sooner(left)
		}
		if waiting&cAF != 0 {
			if at, ok := r.nextAlarm(s.second); ok {
				sooner(min(left+time.Duration(at-s.second-1)*time.Second, alarmRecheck))
			}
		}
	}
	if !armed {
		r.timer.Stop()
		return
	}
	r.timer.Reset(wait)
}

func (r *RTC) due() {
	r.lock()
	defer r.mu.Unlock()
	r.update()
}
