package devices_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock"
	"ringo/devices/clock/clocktest"
)

// metered is a meter on a fake clock. A tick is a nanosecond, and work moves only the TSC.
type metered struct {
	*devices.Meter
	fake   *clocktest.Fake
	worked time.Duration
	due    int
}

func newMetered(capPercent uint32) *metered {
	m := &metered{fake: clocktest.NewFake(time.Time{})}
	m.Meter = devices.NewMeter(func() uint64 { return uint64(m.now()) }, 1e9, 50, func() { m.due++ })
	m.SetCap(capPercent)
	return m
}

func (m *metered) now() time.Duration { return time.Hour + m.fake.Now() + m.worked }

// timer starts one that rearms itself, and returns the time that it has worked.
func (m *metered) timer(period, cost time.Duration) *time.Duration {
	sum := new(time.Duration)
	var t devices.Timer
	t = m.Clock(m.fake).NewTimer(func() {
		m.worked, *sum = m.worked+cost, *sum+cost
		t.Reset(period)
	})
	t.Reset(period)
	return sum
}

// queue is timer for deferred turns that never run out of work.
func (m *metered) queue(cost time.Duration) *time.Duration {
	sum := new(time.Duration)
	var t devices.Timer
	t = m.NewTask(m.Clock(m.fake), func() {
		m.worked, *sum = m.worked+cost, *sum+cost
		t.Reset(0)
	})
	t.Reset(0)
	return sum
}

// use returns what is charged in a second, in percent of a CPU.
func (m *metered) use() float64 {
	m.fake.Advance(100 * time.Millisecond)
	m.Collect()
	start := m.now()
	m.fake.Advance(time.Second)
	return 100 * float64(m.Collect()) / float64(m.now()-start)
}

func TestMeterReportsEachMillisecond(t *testing.T) {
	m := newMetered(0)
	timer := m.Clock(m.fake).NewTimer(func() { m.worked += 600 * time.Microsecond })
	for _, want := range []int{0, 1, 1} {
		timer.Reset(0)
		m.fake.Advance(0)
		require.Equal(t, want, m.due)
	}
	require.EqualValues(t, 1_800_000, m.Collect())
}

func TestDevicesFollowTheCap(t *testing.T) {
	for name, c := range map[string]struct {
		timers, queues int
		uncapped       float64
	}{
		"timers": {timers: 4, uncapped: 100 * 200.0 / 1200},
		"queues": {queues: 128, uncapped: 50},
		"both":   {timers: 4, queues: 128},
	} {
		m := newMetered(0)
		for range c.timers {
			m.timer(time.Millisecond, 50*time.Microsecond)
		}
		for range c.queues {
			m.queue(200 * time.Microsecond)
		}
		for _, percent := range []uint32{0, 10, 1, 5, 0, 1} {
			m.SetCap(percent)
			got := m.use()
			if percent != 0 {
				require.InEpsilon(t, 0.8*float64(percent), got, 0.05, "%s under a cap of %d", name, percent)
			} else if c.uncapped != 0 {
				require.InEpsilon(t, c.uncapped, got, 0.05, name)
			}
		}
		require.LessOrEqual(t, m.fake.Armed(), c.timers+2, "waiting turns have one timer")
	}
}

func TestTimersAndTurnsDoNotStarveEachOther(t *testing.T) {
	m := newMetered(10)
	var timers, queues []*time.Duration
	for range 8 {
		timers, queues = append(timers, m.timer(100*time.Microsecond, 20*time.Microsecond)), append(queues, m.queue(time.Millisecond))
	}
	m.fake.Advance(2 * time.Second)
	for _, got := range append(timers, queues...) {
		require.InEpsilon(t, m.worked/16, *got, 0.15)
	}
}

func TestTicksAreOnTimeBesideLongTurns(t *testing.T) {
	m := newMetered(5)
	m.queue(10 * time.Millisecond)
	ticks := m.timer(time.Millisecond, time.Microsecond)
	m.fake.Advance(time.Second)
	require.Equal(t, 1000*time.Microsecond, *ticks)
}

func TestCostOfDispatchCountsUnderACap(t *testing.T) {
	m := newMetered(0)
	m.SetTimerCost(18 * time.Microsecond)
	worked := m.timer(100*time.Microsecond, 2*time.Microsecond)
	require.InEpsilon(t, 2, m.use(), 0.05)
	m.SetCap(5)
	*worked = 0
	require.InEpsilon(t, 4, m.use(), 0.05)
	require.LessOrEqual(t, *worked, 5*time.Millisecond, "a tenth of that")
}

func TestCompletionsCountForThePace(t *testing.T) {
	m := newMetered(10)
	var driver devices.Timer
	turns := m.queue(100 * time.Microsecond)
	driver = m.fake.NewTimer(func() {
		start := m.Now()
		m.worked += 50 * time.Microsecond
		m.Charge(start, 1)
		driver.Reset(time.Millisecond)
	})
	driver.Reset(0)
	require.InEpsilon(t, 8, m.use(), 0.05)
	require.Positive(t, *turns)
}

func TestWaitingWorkIsStoppedOrPostponed(t *testing.T) {
	for _, turn := range []bool{false, true} {
		m, ran := newMetered(1), ""
		add := func(name string) devices.Timer {
			f := func() { ran, m.worked = ran+name, m.worked+time.Millisecond }
			timer := m.Clock(m.fake).NewTimer(f)
			if turn {
				timer = m.NewTask(m.fake, f)
			}
			timer.Reset(0)
			return timer
		}
		_ = add("a")
		b := add("b")
		c := add("c")
		d := add("d")
		_ = add("e")
		f := add("f")
		m.fake.Advance(0)
		require.Equal(t, "a", ran)
		b.Reset(time.Minute)
		c.Reset(0) // it keeps its place
		d.Stop()
		f.Stop()
		m.fake.Advance(time.Second)
		require.Equal(t, "ace", ran)
		m.fake.Advance(time.Minute)
		require.Equal(t, "aceb", ran)

		for range 2 { // the second time it waits
			c.Reset(0)
			m.fake.Advance(0)
		}
		c.Stop()
		require.Zero(t, m.fake.Armed())
		c.Reset(0)
		m.fake.Advance(0)
		m.SetCap(0)
		m.fake.Advance(0)
		require.Equal(t, "acebcc", ran, "the debt goes with the cap")
	}
}

// A turn may wait for swap for minutes.
func TestBlockedTurnHoldsUpOnlyTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewReal(nil)
		m := devices.NewMeter(func() uint64 { return uint64(time.Hour + c.Now()) }, 1e9, 50, func() {})
		m.SetCap(50)
		var turns, timers atomic.Int32
		swap := make(chan struct{})
		m.NewTask(c, func() { <-swap }).Reset(0)
		m.NewTask(c, func() { turns.Add(1) }).Reset(0)
		m.Clock(c).NewTimer(func() { timers.Add(1) }).Reset(time.Second)
		time.Sleep(time.Minute)
		require.Equal(t, []int32{0, 1}, []int32{turns.Load(), timers.Load()})
		close(swap)
		time.Sleep(time.Second)
		require.EqualValues(t, 1, turns.Load())
	})
}

func TestPacingAllocatesNothing(t *testing.T) {
	m := newMetered(5)
	m.queue(time.Millisecond)
	m.timer(100*time.Microsecond, 50*time.Microsecond)
	m.use()
	require.Zero(t, testing.AllocsPerRun(10, func() { m.fake.Advance(50 * time.Millisecond) }))
}
