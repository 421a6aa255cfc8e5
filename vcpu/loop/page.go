package loop

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/insn"
)

// UnusualFlags are the bits of RFLAGS under which a MOV has further effects.
const UnusualFlags = x86.FlagTF | x86.FlagRF | x86.FlagAC | x86.FlagVM

// OnAPICPage reports whether an address is in the page that a vCPU's APIC has in
// xAPIC mode.
func OnAPICPage(a *vcpu.Area, gpa uint64) bool {
	return gpa&^x86.PageOffset4K == x86.APICBaseDefault && apic.XAPIC(a)
}

// MoveAPIC carries out a MOV of 32 bits to or from the xAPIC page at time now
// (host TSC). The processor has translated and checked the address, and says
// where in the page it is and whether the access was a write: the address needs
// no second look. If ok is false, nothing has happened.
func MoveAPIC(a *vcpu.Area, t *insn.Transfer, gpa uint64, write bool, now uint64) (act apic.Action, ok bool) {
	offset := gpa & x86.PageOffset4K
	if t.Len == 0 || offset&15 != 0 || t.Write != write {
		return 0, false
	}
	r := uint32(offset >> 4)
	if t.Write {
		return apic.Write(a, r, uint64(uint32(t.Value(&a.GPR))), now), true
	}
	v, _ := apic.Read(a, r, now)
	t.Put(&a.GPR, v)
	return 0, true
}
