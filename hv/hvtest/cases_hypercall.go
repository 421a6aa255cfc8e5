package hvtest

import (
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

// hypercall: the vendor's own instruction gets the answer that no hypercall is
// known, from the loop.
func hypercall(r *rig, m mode) {
	r.start(m, func(a *asm.Asm) {
		callHypervisor(a, r, 42)
		mark(a, 1)
	})
	r.wantAnswer(vcpu.HypercallRAX(^uint64(999), m == mode64))
	want(r, "hypercalls", r.area().Exits[vcpu.KindHypercall], 1)
	want(r, "hypercalls that the loop finished", r.area().Fast[vcpu.KindHypercall], 1)
}

// hypercallOwner: a hypercall that the loop does not answer comes out, and the
// answer is in RAX.
func hypercallOwner(r *rig, m mode) {
	r.start(m, func(a *asm.Asm) {
		callHypervisor(a, r, vcpu.HypercallClockPairing)
		mark(a, 1)
	})
	r.next(vcpu.KindHypercall)
	want(r, "EAX", r.area().GPR[x86.RAX], vcpu.HypercallClockPairing)
	r.area().GPR[x86.RAX] = 0x1234
	r.wantAnswer(0x1234)
}

// hypercallFlush: the loop reads the input of Hyper-V's TLB flush through stage 2, and the caller
// flushes before it continues. The fake backend has no loop, and leaves the call to its owner.
func hypercallFlush(r *rig) {
	const flushList, oneRep = 3, 1 << 32
	r.start(mode64, func(a *asm.Asm) {
		a.Mov(asm.RCX, asm.Imm(flushList|oneRep))
		a.Mov(asm.EDX, asm.Imm(scratch))
		callHypervisor(a, r, 42)
		mark(a, 1)
	})
	r.write64(scratch, 0, 0, 1)
	r.area().HyperV.Store(vcpu.HyperVCalls)
	if r.b.Name() == "fake" {
		r.next(vcpu.KindHypercall)
		return
	}
	r.wantAnswer(oneRep)
	want(r, "pending requests", r.area().Request.Load(), 0)
}

// wantAnswer expects a hypercall's answer behind callHypervisor and mark(1),
// which changes AL.
func (r *rig) wantAnswer(rax uint64) {
	r.reached(1)
	want(r, "EAX in the guest", r.word32(scratch), uint32(rax))
	want(r, "the upper half of RAX", r.area().GPR[x86.RAX]>>32, rax>>32)
}

// callHypervisor makes a hypercall and stores the answer.
func callHypervisor(a *asm.Asm, r *rig, number int64) {
	a.Mov(asm.EAX, asm.Imm(number))
	if r.b.Name() == "vmx" {
		a.Vmcall()
	} else {
		a.Vmmcall()
	}
	a.Mov(asm.Abs(scratch), asm.EAX)
}

// hypercallUser: a program gets the answer that it may not make hypercalls.
func hypercallUser(r *rig) {
	r.start(mode32, func(a *asm.Asm) {
		callHypervisor(a, r, 42)
		mark(a, 1)
	})
	var s x86.State
	const groups = x86.GroupSeg | x86.GroupIP
	r.must(r.cpus[0].Store(groups, &s), "storing registers")
	s.CPL = 3
	for _, i := range []int{x86.CS, x86.SS, x86.DS, x86.ES} {
		s.Seg[i].Selector |= 3
		s.Seg[i].Attr |= 3 << x86.AttrDPLShift
	}
	s.RFLAGS |= x86.FlagIOPL // for the mark
	r.must(r.cpus[0].Load(groups, &s), "loading registers")
	r.wantAnswer(vcpu.HypercallRAX(^uint64(0), false))
}
