package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
	"ringo/x86"
)

// The clock is one for all CPUs, so their time stamp counters must agree. Each is
// compared with the first CPU's when it starts. One that is off is set right; if that
// does not hold, another timer is the clock from then on (clock.go). If there is none, the
// CPU is not used. clockwatch.go looks again while Ringo runs.

// tscProbe is the conversation of the first CPU, which asks, with one that starts.
var tscProbe struct {
	ask, answer atomic.Uint32
	value       atomic.Uint64 // the other's counter
	shift       atomic.Uint64 // what it adds to it before it answers
}

// maxSkewNs is how far counters may be apart for certain: less than anything that one
// CPU can tell another.
const maxSkewNs = 100

// skew finds how far another CPU's counter is ahead of this one's, from questions that
// went out at sent and were answered with value by got. The shortest way says most.
type skew struct {
	ahead int64
	error uint64 // it is no farther off than this
	asked int
	spent uint64 // ticks on the way
}

func (k *skew) add(sent, value, got uint64) {
	k.asked++
	k.spent += got - sent
	if e := (got-sent)/2 + 1; k.error == 0 || e < k.error {
		k.ahead, k.error = int64(value-sent-(got-sent)/2), e
	}
}

// enough reports whether more questions are not worth their time: under a hypervisor with more to do
// than processors, one may take as long as a turn there.
func (k *skew) enough() bool { return k.asked >= 5 && k.spent > ticksFor(5_000_000) }

// least returns how far the counters are apart at least.
func (k *skew) least() uint64 {
	d := uint64(max(k.ahead, -k.ahead))
	return d - min(d, k.error)
}

// measureSkew asks the other CPU, a hundred times or until most ticks have passed. It
// reports false if there is no answer for a second.
func measureSkew(most uint64) (k skew, ok bool) {
	begin := reg.ReadTSC()
	for i := 0; i < 100; i++ {
		sent := reg.ReadTSC()
		if i != 0 && sent-begin > most {
			break
		}
		n := tscProbe.ask.Add(1)
		for tscProbe.answer.Load() != n {
			if reg.ReadTSC()-sent > tscHz {
				return k, false
			}
			pause()
			if nCPU.Load() > 1 {
				tlbPoll() // who waits for that may hold up the other CPU
			}
		}
		k.add(sent, tscProbe.value.Load(), reg.ReadTSC())
		if k.enough() {
			break
		}
	}
	return k, true
}

// answerTSC is the other side. It is called all the time until the CPU is taken in.
func answerTSC() {
	n := tscProbe.ask.Load()
	if n == tscProbe.answer.Load() {
		return
	}
	if shift := tscProbe.shift.Swap(0); shift != 0 {
		shiftTSC(shift)
	}
	tscProbe.value.Store(reg.ReadTSC())
	tscProbe.answer.Store(n)
}

// The registers are reached by these alone; tests have a model of them.
var (
	tscRead  = reg.ReadMSR
	tscWrite = reg.WriteMSR
)

// shiftTSC adds to the calling CPU's counter.
func shiftTSC(by uint64) {
	if haveTSCAdjust {
		n := &counterNotes[thisCPU().number]
		n.adjust = tscRead(x86.MSRTSCAdjust) + by
		setCounter(x86.MSRTSCAdjust, n.adjust)
		return
	}
	setCounter(x86.MSRTSC, reg.ReadTSC()+by)
}

// setCounter is a separate function so that the nucleus's rules can determine its callees.
//
//go:noinline
func setCounter(msr uint32, v uint64) { tscWrite(msr, v) }

// haveTSCAdjust says that there is a register for what was added to the counter since
// the reset, in which all start together. firstAdjust is the first CPU's.
var (
	haveTSCAdjust bool
	firstAdjust   uint64
)

// readTSCAdjust notes the first CPU's, to which the others go.
func readTSCAdjust() {
	if top, _, _, _ := reg.CPUID(0, 0); top >= x86.CPUIDFeatures {
		_, ebx, _, _ := reg.CPUID(x86.CPUIDFeatures, 0)
		haveTSCAdjust = ebx&x86.CPUID7EBXTSCAdjust != 0
	}
	if haveTSCAdjust {
		firstAdjust = tscRead(x86.MSRTSCAdjust)
	}
}

// alignTSC undoes what the firmware has done to the counter of the calling CPU and not
// to the first one's.
func alignTSC() {
	if haveTSCAdjust && tscRead(x86.MSRTSCAdjust) != firstAdjust {
		setCounter(x86.MSRTSCAdjust, firstAdjust)
	}
}

// alignCounters compares the other CPU's counter, and sets it right. off is how far it was
// ahead, or 0. It does not hold if a correction did not help, or nobody answers.
func alignCounters(most uint64) (off int64, holds, answers bool) {
	for tries := 0; tries < 5; tries++ {
		k, ok := measureSkew(most)
		holds = ok && k.least() <= ticksFor(maxSkewNs)
		if !ok || holds {
			return off, holds, ok
		}
		if tries == 0 {
			off = k.ahead
		}
		if tries < 4 {
			tscProbe.shift.Store(uint64(-k.ahead))
		}
	}
	return off, false, true
}

// lookAtCounter returns how far the other CPU's counter is ahead at least, or 0.
func lookAtCounter(most uint64) int64 {
	if k, ok := measureSkew(most); ok && k.least() > ticksFor(maxSkewNs) {
		return k.ahead
	}
	return 0
}

// agreeOnTime is for a CPU that starts. It reports false if that cannot be used: its
// counter does not stay right, and there is no other clock.
func agreeOnTime() bool {
	_, holds, answers := alignCounters(tscHz)
	return holds || answers && leaveTSC()
}
