package loop

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
)

// Times caches the deadlines at which the nucleus must call a vCPU's run function. The zero value is valid before the
// first Check.
type Times struct {
	timer uint64
	// Until is the VM's deadline (VMArea.RunUntil), and Quiet the last TSC value
	// before it and before the timer.
	Until, Quiet uint64
}

// Changed reports whether the timer or the deadline have changed since the last Check. If not, Check has nothing to do
// until Quiet has passed.
func (t *Times) Changed(a *vcpu.Area) bool {
	return a.TimerTSC != t.timer || a.VMArea().RunUntil.Load() != t.Until
}

// Check fires the APIC timer if it is due at now (host TSC). due says that the
// VM's deadline has passed. changed says that the nucleus must call at wake from
// now on, or at no time of its own if wake is 0.
func (t *Times) Check(a *vcpu.Area, now uint64) (wake uint64, changed, due bool) {
	if a.TimerTSC != 0 && now >= a.TimerTSC {
		apic.TimerDue(a, now)
	}
	until := a.VMArea().RunUntil.Load()
	if until != 0 && now >= until {
		return 0, false, true
	}
	changed = a.TimerTSC != t.timer || until != t.Until
	t.timer, t.Until = a.TimerTSC, until
	wake = t.timer
	if wake == 0 || until != 0 && until < wake {
		wake = until
	}
	t.Quiet = wake - 1 // none is the end of time
	return wake, changed, false
}
