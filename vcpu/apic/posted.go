package apic

// This file serves processors that take posted interrupts (SDM volume 3C,
// section "Posted-Interrupt Processing"): what other CPUs request in the
// vCPU's descriptor gets to IRR without the owner, while the guest runs.
//
// Only what changes nothing but IRR may go that way. The end of a
// level-triggered interrupt must be an exit, for which the owner has to act
// before the guest takes it; so that one, and the first of a vector that is no
// longer level-triggered, goes by Area.Posted.

import (
	"sync/atomic"

	"ringo/vcpu"
	"ringo/x86/posted"
)

// post delivers an interrupt like SetIRR, for a caller that wakes the vCPU in the way that Notifiable says.
func post(a *vcpu.Area, vector uint8, level bool) {
	if !level && a.Descriptor.Open() {
		if tmr, bit := wordOf(a, vcpu.APICTMR, vector); atomic.LoadUint32(tmr)&bit == 0 {
			a.Descriptor.Request(vector)
			return
		}
	}
	SetIRR(a, vector, level)
}

// Notifiable reports whether a notification of Area.Descriptor is enough for all
// that was left for the vCPU. If it is not, or if there is nobody to notify after
// all, RequestsWait must come before the vCPU is kicked.
func Notifiable(a *vcpu.Area) bool {
	return a.Descriptor.Open() && a.Request.Load()|a.PendingIRQ.Load()|a.ExtINT.Load() == 0
}

// RequestsWait says to the owner, on any CPU, that the descriptor may hold
// requests.
func RequestsWait(a *vcpu.Area) { a.PendingIRQ.Or(inDescriptor) }

// Admit lets other CPUs request interrupts in the descriptor from now on, which
// the processor serves on the CPU of t. Suppress ends that.
func Admit(a *vcpu.Area, t posted.Target) { a.Descriptor.Admit(t) }

// Suppress reports whether there are requests that no look has followed yet; they
// count in PendingIRQ.
func Suppress(a *vcpu.Area) (some bool) {
	some = a.Descriptor.Suppress()
	if some {
		RequestsWait(a)
	}
	return some
}

// Reclaim must follow interrupts that the host has taken: a notification may have
// been among them, and what it told of counts in PendingIRQ then.
func Reclaim(a *vcpu.Area) {
	if a.Descriptor.Clear() {
		RequestsWait(a)
	}
}

// takeRequests moves what the descriptor holds into IRR.
func takeRequests(a *vcpu.Area) {
	for i := uint32(0); i <= lastWord; i++ {
		if w := a.Descriptor.Take(i); w != 0 {
			*a.APIC.Reg(vcpu.APICIRR + i) |= w
		}
	}
}
