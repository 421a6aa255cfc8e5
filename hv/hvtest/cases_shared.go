package hvtest

import (
	"fmt"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

// sharedCases: what a guest writes to a register that the host uses too stays the guest's.
func sharedCases() []Case {
	cases := []Case{{Name: "msr/pat", run: keepsPAT}}
	for _, m := range modes {
		cases = append(cases, Case{Name: "exit/cr0/" + m.name, run: func(r *rig) { cachingBits(r, m) }})
	}
	return cases
}

// keepsPAT: what a guest writes to PAT is in its state. A backend may leave the write to its
// owner.
func keepsPAT(r *rig) {
	const value = 0x0407_0506_0007_0106 // as Linux sets it
	r.start(mode64, func(a *asm.Asm) {
		a.Mov(asm.ECX, asm.Imm(x86.MSRPAT))
		a.Mov(asm.EAX, asm.Imm(value&0xFFFF_FFFF))
		a.Mov(asm.EDX, asm.Imm(value>>32))
		a.Wrmsr()
		mark(a, 1)
	})
	s := &x86.State{}
	if e := r.run(0); e.Kind == vcpu.KindWRMSR {
		s.PAT = e.Data
		r.must(r.cpus[0].Load(x86.GroupMSR, s), "Load")
		r.reached(1)
	}
	r.must(r.cpus[0].Store(x86.GroupMSR, s), "Store")
	want(r, "PAT", s.PAT, value)
}

// cachingBits: a write of CR0.CD and NW is intercepted, so that it does not reach the
// processor. The guest and its state have the bits until it clears them.
func cachingBits(r *rig, m mode) {
	const caching = x86.CR0CD | x86.CR0NW
	old := state(m).CR0
	from, to := asm.ECX, asm.EBX
	if m == mode64 {
		from, to = asm.RCX, asm.RBX
	}
	mov := func(a *asm.Asm) { a.Mov(asm.CR0, from) }
	clts := func(a *asm.Asm) { a.Raw(0x0F, 0x06) }
	lmsw := func(a *asm.Asm) { a.Raw(0x0F, 0x01, 0xF1) } // from CX
	steps := []struct {
		write       func(*asm.Asm)
		operand     uint64
		result      uint64
		intercepted bool
	}{
		{mov, old | caching | x86.CR0TS, old | caching | x86.CR0TS, true},
		{clts, 0, old | caching, false},
		{lmsw, x86.CR0MP, old | caching | x86.CR0MP, false},
		{mov, old | x86.CR0CD, old | x86.CR0CD, true},
		{mov, old, old, true},
		{lmsw, x86.CR0EM, old | x86.CR0EM, false},
	}
	r.start(m, func(a *asm.Asm) {
		for _, step := range steps {
			a.Mov(asm.ECX, asm.Imm(step.operand))
			step.write(a)
			mark(a, 0) // after an LMSW, KVM shows the real CR0 until the next VM entry
			a.Mov(to, asm.CR0)
			a.Raw(0x0F, 0x01, 0xE2) // SMSW to DX
			mark(a, 1)
		}
	})
	for i, step := range steps {
		what, before := fmt.Sprintf("step %d: ", i+1), r.area().Exits[vcpu.KindCR]
		r.reachedPastCR0()
		if step.intercepted {
			want(r, what+"intercepted", r.area().Exits[vcpu.KindCR] > before, true)
		}
		r.reachedPastCR0()
		want(r, what+"CR0 in the guest", uint32(r.area().GPR[x86.RBX]), uint32(step.result))
		want(r, what+"SMSW", uint16(r.area().GPR[x86.RDX]), uint16(step.result))
		s := new(x86.State)
		r.must(r.cpus[0].Store(x86.GroupCR, s), "Store")
		want(r, what+"CR0", s.CR0, step.result)
	}
}

// reachedPastCR0 runs the guest to its next mark, and emulates its accesses to CR0.
func (r *rig) reachedPastCR0() {
	r.t.Helper()
	e := r.run(0)
	for ; e.Kind == vcpu.KindCR; e = r.run(0) {
		r.must(r.finish(0, e), "emulating an access to CR0")
	}
	want(r, "exit", e.Kind, vcpu.KindPIO)
}
