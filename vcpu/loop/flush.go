package loop

import (
	"math/bits"

	"ringo/vcpu"
)

// flushSpins bounds the wait for other CPUs to some tens of microseconds. Interrupts are disabled,
// and one of those CPUs may itself be waiting for this one.
const flushSpins = 500

// flushTLBs flushes the TLBs of a set of vCPUs, at the request of the vCPU a. A vCPU that is halted or preempted is not
// woken: it flushes before its next entry. If a running vCPU is slow to answer, flushTLBs reports false, and Go repeats
// the call.
func flushTLBs(a *vcpu.Area, set uint64, wake func(*vcpu.Area), running func(*vcpu.Area) bool) bool {
	vm := a.VMArea()
	var awaited uint64
	for set &= 1<<vm.NumVCPUs - 1; set != 0; set &= set - 1 {
		if t := vm.Vcpu(uint32(bits.TrailingZeros64(set))); t != nil {
			t.Request.Or(vcpu.RequestFlush)
			if t != a && running(t) {
				awaited |= set & -set
				wake(t)
			}
		}
	}
	// Two vCPUs may wait for each other. So this one acknowledges its requests while it waits, and
	// renews them before it enters the guest.
	var own uint32
	for spins := 0; awaited != 0 && spins < flushSpins; {
		t := vm.Vcpu(uint32(bits.TrailingZeros64(awaited)))
		if t.Request.Load()&vcpu.RequestFlush == 0 || !running(t) {
			awaited &= awaited - 1
			continue
		}
		own |= take(a, vcpu.RequestFlush)
		Pause()
		spins++
	}
	a.Request.Or(own)
	return awaited == 0
}

// Pause leaves the core to its other thread, which may run an awaited vCPU.
func Pause()
