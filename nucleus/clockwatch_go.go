package nucleus

import (
	"fmt"
	"time"

	"ringo/nucleus/reg"
)

// ClockFault is a fault of a time stamp counter that CheckClock has found.
type ClockFault struct {
	CPU      int
	Ahead    time.Duration // how far the counter was off, or 0 if it has another frequency:
	Hz       uint64        // this one
	Repaired bool          // it is right again; else the clock is
	Clock    string        // this one from now on, or ""
}

func (f ClockFault) String() string {
	then := "there is no timer that could be the clock instead: update the machine's firmware"
	if f.Clock != "" {
		then = "the " + f.Clock + " is the clock from now on. VMs read the time more slowly; update the machine's firmware before the next start"
	}
	switch {
	case f.Hz != 0:
		return fmt.Sprintf("the processor's time stamp counter runs at %d kHz, not at %d kHz as at the start; %s", f.Hz/1000, measuredHz/1000, then)
	case f.Repaired:
		return fmt.Sprintf("the time stamp counter of CPU %d was changed by %v, most likely by the firmware, and was set right; what began to wait there meanwhile may have come at another time", f.CPU, f.Ahead)
	}
	return fmt.Sprintf("the time stamp counter of CPU %d is off by %v and does not stay right; %s", f.CPU, f.Ahead, then)
}

// CheckClock looks whether the time stamp counters still agree, and run as fast as at the
// start, and sets right what can be. It takes a tenth of a second, and half a second if
// something is wrong. One goroutine calls it.
func CheckClock() (faults []ClockFault) {
	if reg.TimerIsClock() {
		return nil
	}
	OnEachCPU(checkAdjust)
	for i := range CPUs() {
		if moved := counterNotes[i].moved; moved != 0 {
			faults = append(faults, ClockFault{CPU: i, Ahead: ticksTime(moved), Repaired: true})
		}
	}
	if CPUs() > 2 && firstIsOff(compareWith(1, true), compareWith(2, true)) {
		faults = append(faults, ClockFault{CPU: 0, Ahead: ticksTime(-comparison.off), Repaired: true})
		OnCPU(correctFirst, 0)
	}
	for i := 1; i < CPUs(); i++ {
		compareWith(i, false)
		if r := &comparison; r.answers && r.off != 0 {
			faults = append(faults, ClockFault{CPU: i, Ahead: ticksTime(r.off), Repaired: r.holds})
		}
	}
	if hz := checkRate(rateWindow); hz != 0 {
		faults = append(faults, ClockFault{Hz: hz})
	}
	for i := range faults {
		if f := &faults[i]; !f.Repaired && LeaveTSC() {
			f.Clock = Clock()
		}
	}
	return faults
}

// compareWith compares the first CPU's counter with another one's, and returns how far that was ahead.
// It sets the other one right, unless it only looks.
func compareWith(cpu int, looks bool) int64 {
	comparison.looks = looks
	comparison.over.Store(0)
	onCPUs(compareCounters, 0, uint32(cpu))
	return comparison.off
}

// firstIsOff reports whether it is the first CPU's counter that was changed: two others are ahead of it
// by the same, to ten microseconds.
func firstIsOff(one, other int64) bool {
	return one != 0 && other != 0 && uint64(max(one-other, other-one)) <= ticksFor(10_000)
}

// ticksTime converts ticks of the counter, to the microsecond.
func ticksTime(ticks int64) time.Duration {
	return time.Duration(float64(ticks) / float64(tscHz) * float64(time.Second)).Round(time.Microsecond)
}

// checkRate compares the counter with the timer in one window after the other, and returns the frequency
// if it has changed, else 0. What keeps the whole machine from running, such as a hypervisor that stops
// it, spoils a window; a counter that is wrong is so in all, and always in the same direction.
func checkRate(window func() (from, to clockSample)) (hz uint64) {
	if clockSource.hz == 0 || clockSource.down { // the PIT has counted through its bits
		return 0
	}
	for range 5 {
		last := hz
		hz = clockSource.changed(measuredHz, window)
		if hz == 0 || last != 0 && (hz > measuredHz) != (last > measuredHz) {
			return 0
		}
	}
	return hz
}

// changed returns the frequency of the counter in a window if it is certainly not hz, by more than a
// two-hundredth, else 0.
func (s *timeSource) changed(hz uint64, window func() (from, to clockSample)) uint64 {
	from, to := window()
	r := refiner{source: *s, first: from, hz: hz}
	now := r.measure(to)
	allowed := hz/200 + mulDiv(from.width+to.width, hz, to.tsc-from.tsc)
	if max(now, hz)-min(now, hz) <= allowed {
		return 0
	}
	return now
}

// rateWindow is a tenth of a second between two samples.
func rateWindow() (from, to clockSample) {
	OnCPU(takeSample, 0)
	from = clockNow
	time.Sleep(time.Second / 10)
	OnCPU(takeSample, 0)
	return from, clockNow
}
