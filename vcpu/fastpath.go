package vcpu

import "ringo/x86"

// This file is part of the fast path: what both backends do to an Area.

// CountFast counts an exit that the loop in the nucleus has finished.
func (a *Area) CountFast(k Kind) {
	a.Exits[k]++
	a.Fast[k]++
}

// EDXEAX is the operand of WRMSR and XSETBV.
func (a *Area) EDXEAX() uint64 { return uint64(uint32(a.GPR[x86.RAX])) | a.GPR[x86.RDX]<<32 }

// LoadIP takes x86.GroupIP from s, with the fixed bits of RFLAGS as the processor has them.
func (a *Area) LoadIP(s *x86.State) {
	a.RIP = s.RIP
	a.RFLAGS = s.RFLAGS&x86.FlagsValid | x86.FlagReserved1
}
