package hvtest

import (
	"slices"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

// OwnSpecCtrl is the name, in Caps.Features, of a guest's own SPEC_CTRL.
const OwnSpecCtrl = "SpecCtrl"

// speculationCases: a guest's SPEC_CTRL is its own.
func speculationCases() []Case {
	needs := func(c vcpu.Caps) string {
		if !slices.Contains(c.Features, OwnSpecCtrl) {
			return "guests have no SPEC_CTRL here"
		}
		return ""
	}
	return []Case{{Name: "msr/spec-ctrl", Needs: needs, run: keepsSpecCtrl}}
}

// keepsSpecCtrl: once the guest has a value that the host does not, it reads and writes the
// register without exits, and another vCPU finds its own.
func keepsSpecCtrl(r *rig) {
	const first, second = x86.SpecCtrlSTIBP, x86.SpecCtrlIBRS | x86.SpecCtrlSTIBP
	code := func(a *asm.Asm) {
		a.Mov(asm.ECX, asm.Imm(x86.MSRSpecCtrl))
		a.Rdmsr()
		a.Out(asm.Imm(markPort), asm.AL)
		a.Mov(asm.EAX, asm.Imm(second))
		a.Xor(asm.EDX, asm.EDX)
		a.Wrmsr()
		a.Out(asm.Imm(markPort), asm.AL)
		a.Mov(asm.EAX, asm.Imm(0))
		a.Rdmsr()
		a.Out(asm.Imm(markPort), asm.AL)
	}
	r.start(mode64, code)
	s := &x86.State{PAT: x86.PATDefault, SpecCtrl: first}
	r.must(r.cpus[0].Load(x86.GroupMSR, s), "Load")
	for _, value := range []uint64{first, second, second} {
		r.next(vcpu.KindPIO)
		want(r, "EAX", r.area().GPR[x86.RAX]&0xFFFF_FFFF, value)
	}
	r.must(r.cpus[0].Store(x86.GroupMSR, s), "Store")
	want(r, "SPEC_CTRL", s.SpecCtrl, second)
}
