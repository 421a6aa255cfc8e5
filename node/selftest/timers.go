package selftest

import (
	"context"
	"slices"
	"time"

	"ringo/hv/hvtest"
)

const (
	// timerSamples are taken on each CPU, and their median counts.
	timerSamples = 3
	// lateTimer is well above the exit from any C-state.
	lateTimer = 2 * time.Millisecond

	// The clock is compared with the RTC over rtcSeconds, and may differ by rateTolerance.
	rtcSeconds    = 3
	rateTolerance = 0.005
)

// checkTimers has a timer wake a halted guest on each CPU.
func (m *Machine) checkTimers(ctx context.Context, f *Findings) {
	var latest time.Duration
	var late []int
	for _, cores := range m.Cores {
		for _, cpu := range cores.CPUs {
			if ctx.Err() != nil {
				return
			}
			median, err := m.timerLatency(cpu)
			if err != nil {
				f.Addf(Failed, "CPU %d: %v", cpu, err)
			} else {
				latest = max(latest, median)
				if median > lateTimer {
					late = append(late, cpu)
				}
			}
		}
	}
	slices.Sort(late)
	if late != nil {
		f.Addf(Warning, "guests wake up to %d us late on %s; try power=performance", latest.Microseconds(), cpuList(late))
	}
	f.OtherwisePassf("a halted guest wakes within %d us on each CPU", latest.Microseconds())
}

func (m *Machine) timerLatency(cpu int) (time.Duration, error) {
	var samples [timerSamples]time.Duration
	err := m.on([]int{cpu}, func() (err error) {
		for i := 0; i < len(samples) && err == nil; i++ {
			samples[i], err = hvtest.TimerLatency(m.HV.Backend, m.env())
		}
		return err
	})
	slices.Sort(samples[:])
	return samples[timerSamples/2], err
}

// checkRate compares the clock with the RTC, which had no part in its calibration. Leases depend on the rate.
func (m *Machine) checkRate(f *Findings) {
	first, ok := m.rtcTick()
	time.Sleep(rtcSeconds*time.Second - time.Second/2)
	last, again := m.rtcTick()
	if !ok || !again || last.second <= first.second {
		f.Addf(Warning, "the real-time clock does not run, so the clock's rate is not checked, and the date needs NTP")
		return
	}
	seconds := float64(last.second - first.second)
	least, most := last.after.Sub(first.before).Seconds()/seconds, last.before.Sub(first.after).Seconds()/seconds
	if least > 1+rateTolerance || most < 1-rateTolerance {
		f.Addf(Failed, "a second of the real-time clock takes %.3f s by Ringo's clock", (least+most)/2)
		return
	}
	f.Addf(Passed, "the rate is within %.2f %% of the real-time clock's", 100*max(most-1, 1-least))
}

// tick is the beginning of a second of the RTC, between two times.
type tick struct {
	second        uint64
	after, before time.Time
}

func (m *Machine) rtcTick() (t tick, ok bool) {
	t.after = time.Now()
	for old, polls := m.RTC(), 0; polls < 5000; polls++ {
		time.Sleep(time.Millisecond)
		now := time.Now()
		if t.second = m.RTC(); t.second != old {
			t.before = time.Now()
			return t, true
		}
		t.after = now
	}
	return t, false
}
