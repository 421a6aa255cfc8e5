package loop

import (
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// Hypercall serves a hypercall, whose result replaces rax unless r is ToGo. wake is as for apic.Send.
// running reports whether a vCPU is in its backend's run function.
func Hypercall(a *vcpu.Area, rax uint64, cpl uint8, mode64 bool, wake func(*vcpu.Area), running func(*vcpu.Area) bool) (result uint64, r Result) {
	if a.HyperV.Load()&vcpu.HyperVCalls == 0 {
		if result, ok := vcpu.FastHypercall(rax, cpl, mode64); ok {
			return result, Done
		}
		return 0, ToGo
	}
	switch call := a.GPR[x86.RCX]; {
	case cpl != 0 || !mode64:
	case call == vcpu.HyperVSpinWait:
		return 0, DoneYield
	case call == vcpu.HyperVSendIPI && apic.SendToSet(a, a.GPR[x86.RDX], a.GPR[x86.R8], wake):
		return 0, Done
	default:
		var input [3]uint64
		result, ok := vcpu.HyperVFlush(call)
		if ok && a.VMArea().Memory.Read(input[:], memory.GPA(a.GPR[x86.RDX])) && flushTLBs(a, vcpu.HyperVFlushSet(&input), wake, running) {
			return result, Done
		}
	}
	return 0, ToGo
}
