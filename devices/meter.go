package devices

import (
	"sync/atomic"
	"time"
)

// Meter counts the CPU time that other threads than a VM's vCPUs spend on it, and paces the
// work that its devices have deferred. Those threads run before all guests, so charging alone
// would not hold back a guest whose devices stay busy without it. Any goroutine may use a
// Meter. A nil Meter counts nothing and lets all work begin.
type Meter struct {
	tsc     func() uint64
	ms      uint64 // ticks of a millisecond
	percent uint64
	due     func()

	owed  atomic.Uint64
	busy  atomic.Bool   // a deferred turn runs
	began atomic.Uint64 // TSC at its start
	until atomic.Uint64 // TSC up to which past turns have used the VM's part of a CPU
}

const (
	// longestWork bounds one measurement, in ms: it includes time in which the thread waited.
	longestWork = 20
	// burst is by how many ms deferred turns may be ahead of their part.
	burst = 10
	// longestRetry is the longest that a turn waits before it looks whether another has ended, in ms.
	longestRetry = 100
)

// NewMeter makes a meter that gives deferred work percent of one CPU. It calls due, which must
// not wait, when a millisecond is there to Collect.
func NewMeter(tsc func() uint64, hz uint64, percent uint32, due func()) *Meter {
	return &Meter{tsc: tsc, ms: max(hz/1000, 1), percent: uint64(max(percent, 1)), due: due}
}

// Now is the start of a measurement.
func (m *Meter) Now() uint64 {
	if m == nil {
		return 0
	}
	return m.tsc()
}

func (m *Meter) since(start uint64) uint64 {
	return min(uint64(max(int64(m.tsc()-start), 0)), longestWork*m.ms)
}

// Charge counts the time since start, weight times: a sample stands for that many calls.
func (m *Meter) Charge(start, weight uint64) {
	if m == nil {
		return
	}
	n := min(m.since(start)*weight, longestWork*m.ms)
	if owed := m.owed.Add(n); owed >= m.ms && owed-n < m.ms {
		m.due()
	}
}

// Collect returns the ticks that were charged since the last call.
func (m *Meter) Collect() uint64 { return m.owed.Swap(0) }

// Pace runs a deferred turn and returns 0, or returns how long it has to wait. A VM has one
// such turn at a time.
func (m *Meter) Pace(turn func()) time.Duration {
	if m == nil {
		turn()
		return 0
	}
	start := m.tsc()
	if ahead := int64(m.until.Load()-start) / int64(m.ms); ahead > burst {
		return time.Duration(ahead-burst) * time.Millisecond
	}
	if m.busy.Swap(true) {
		// That turn may wait for swap for minutes: the longer it takes, the rarer the next try.
		taken := int64(start-m.began.Load()) / int64(m.ms)
		return time.Duration(min(max(taken/8, 1), longestRetry)) * time.Millisecond
	}
	m.began.Store(start)
	defer m.busy.Store(false)
	turn()
	m.until.Store(max(m.until.Load(), start) + m.since(start)*100/m.percent)
	return 0
}

// Clock returns c with timers whose functions are charged.
func (m *Meter) Clock(c Clock) Clock { return meteredClock{c, m} }

type meteredClock struct {
	Clock
	meter *Meter
}

func (c meteredClock) NewTimer(f func()) Timer {
	return c.Clock.NewTimer(func() {
		start := c.meter.tsc()
		f()
		c.meter.Charge(start, 1)
	})
}
