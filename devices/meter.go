package devices

import (
	"sync"
	"sync/atomic"
	"time"
)

// Meter counts the CPU time that other threads than a VM's vCPUs spend on it, and paces its
// devices' timers and deferred turns (pace.go). Those threads run before all guests, so charging
// alone would not hold back a guest whose devices stay busy without it. Any goroutine may use a
// Meter. A nil Meter counts nothing and lets all work begin.
type Meter struct {
	tsc func() uint64
	ms  uint64 // ticks of a millisecond
	due func()
	// timerCost is the ticks of a timer's run that no measurement sees.
	timerCost uint64

	owed atomic.Uint64
	cap  atomic.Uint32 // the VM's, in percent of one CPU, or 0; changed under mu

	mu            sync.Mutex // only the clock's lock is taken under it
	all           allowance  // of all work under a cap
	timers, turns lane
	inTurn        bool
}

const (
	// longestWork bounds one measurement, in ms: it includes time in which the thread waited.
	longestWork = 20
	// devicePercent is the most of a VM's cap that its devices get. The vCPUs pay for that work,
	// so they could never run if it were all.
	devicePercent = 80
)

// NewMeter makes a meter for a VM without a cap. Deferred turns get at most percent of one CPU.
// It calls due, which must not wait, when a millisecond is there to Collect.
func NewMeter(tsc func() uint64, hz uint64, percent uint32, due func()) *Meter {
	m := &Meter{tsc: tsc, ms: max(hz/1000, 1), due: due}
	m.turns.own.share = uint64(percent) * wholeCPU / 100
	return m
}

// SetTimerCost sets what is added for each run of a timer under a cap, before the Meter is used.
// For most timers that is several times what their function takes.
func (m *Meter) SetTimerCost(d time.Duration) {
	m.timerCost = uint64(d) * m.ms / uint64(time.Millisecond)
}

// SetCap sets the VM's cap, in percent of one CPU; 0 is none. A changed cap starts without debt.
func (m *Meter) SetCap(percent uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cap.Swap(percent) == percent {
		return
	}
	m.all = allowance{share: uint64(percent) * wholeCPU / 100 * devicePercent / 100}
	m.timers.own = allowance{share: m.all.share / 2}
	m.arm(&m.timers, m.tsc())
	m.arm(&m.turns, m.tsc())
}

// Now is the start of a measurement.
func (m *Meter) Now() uint64 {
	if m == nil {
		return 0
	}
	return m.tsc()
}

// Charge counts the time since start, weight times: a sample stands for that many calls.
func (m *Meter) Charge(start, weight uint64) {
	if m == nil {
		return
	}
	n := m.count(start, m.tsc(), weight)
	if m.cap.Load() != 0 {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.all.take(start, n, m.ms)
	}
}

// count adds a measurement to what the vCPUs owe, and returns its ticks.
func (m *Meter) count(start, end, weight uint64) uint64 {
	n := min(uint64(max(int64(end-start), 0))*weight, longestWork*m.ms)
	if owed := m.owed.Add(n); owed >= m.ms && owed-n < m.ms {
		m.due()
	}
	return n
}

// Collect returns the ticks that were charged since the last call.
func (m *Meter) Collect() uint64 { return m.owed.Swap(0) }

// Clock returns c with timers whose functions are charged. They are late while the devices are
// beyond their part of a cap.
func (m *Meter) Clock(c Clock) Clock { return meteredClock{c, m} }

type meteredClock struct {
	Clock
	meter *Meter
}

func (c meteredClock) NewTimer(f func()) Timer { return c.meter.newWork(c.Clock, &c.meter.timers, f) }

// NewTask makes a timer of c whose function is a deferred turn. A VM has one such turn at a time,
// in the order in which they became due. Reset(0) may leave an earlier, longer Reset in force.
func (m *Meter) NewTask(c Clock, turn func()) Timer {
	if m == nil {
		return c.NewTimer(turn)
	}
	if metered, ok := c.(meteredClock); ok {
		c = metered.Clock
	}
	return m.newWork(c, &m.turns, turn)
}
