package apic

import "ringo/vcpu"

// Written does what follows from a write of register r in xAPIC mode that a
// processor has stored on the page by itself and knows no more about (SDM volume
// 3C, section 30.4.3.2 "APIC-Write Emulation"), at time now (host TSC). The page
// holds what the guest wrote, reserved bits included.
func Written(a *vcpu.Area, r uint32, now uint64) Action {
	switch r {
	case vcpu.APICID: // it can only be read
		setReg(a, r, a.APICID<<24)
		return 0
	case vcpu.APICEOI:
		*a.APIC.Reg(r) = 0
		return EOI(a)
	}
	act := Write(a, r, uint64(reg(a, r)), now)
	if r == vcpu.APICInitCount {
		setReg(a, r, a.InitCount) // in TSC-deadline mode a write has no effect
	}
	return act
}
