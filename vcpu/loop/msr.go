package loop

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// Result is what became of a hypercall, or of an access to an MSR or to a register of the local
// APIC.
type Result uint8

// The results.
const (
	Done  Result = iota
	Fault        // #GP(0)
	ToGo         // nothing has happened
	// DoneEOI is Done, and Go must tell the I/O APIC of the vector that the
	// apic.Action names.
	DoneEOI
	// DoneYield is Done, and the vCPU waits for another one, which may need its CPU.
	DoneYield
)

// ReadMSR reads an MSR at time now (host TSC).
func ReadMSR(a *vcpu.Area, msr uint32, now uint64) (v uint64, r Result) {
	switch {
	case IsX2APIC(msr):
		v, ok := apic.ReadMSR(a, msr, now)
		if !ok {
			return 0, Fault
		}
		return v, Done
	case msr == x86.MSRTSCDeadline:
		return apic.ReadDeadline(a), Done
	case msr == x86.MSRTSC:
		return a.GuestTSC(now), Done
	case msr == x86.MSRTSCAdjust:
		return a.TSCAdjust, Done
	case msr == x86.MSRAPICBase:
		return a.APICBase, Done
	case apic.IsSynthetic(a, msr):
		if v, ok := apic.ReadSynthetic(a, msr); ok {
			return v, Done
		}
	}
	return 0, ToGo
}

// WriteMSR writes an MSR at time now, but for the x2APIC's: those are apic's to
// write. act is apic.ActionTimer if the timer was set.
func WriteMSR(a *vcpu.Area, msr uint32, v, now uint64) (act apic.Action, r Result) {
	switch {
	case msr == x86.MSRTSCDeadline:
		return apic.WriteDeadline(a, v, now), Done
	case msr == x86.MSRTSCAdjust && v == a.TSCAdjust:
		// A write that moves the TSC moves clocks that only Go knows.
		return 0, Done
	}
	return 0, ToGo
}

// IsX2APIC reports whether an MSR is one of the x2APIC's.
func IsX2APIC(msr uint32) bool { return msr >= x86.MSRx2APICBase && msr <= x86.MSRx2APICLast }

// Written is what became of a write of the local APIC that left act to do.
func Written(act apic.Action) Result {
	switch {
	case act&apic.ActionGP != 0:
		return Fault
	case act&apic.ActionEOI != 0:
		return DoneEOI
	}
	return Done
}
