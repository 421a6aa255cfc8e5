package hvtest

import (
	"fmt"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/asm"
)

// Cases of the page that an APIC in xAPIC mode has, of what a guest must not do
// with it, and of vCPUs of which not all have it.

func xapicCases() []Case {
	cases := []Case{
		{Name: "xapic/read-only", run: xapicReadOnly},
		{Name: "xapic/masks", run: xapicMasks},
		{Name: "xapic/timer", run: xapicTimer},
		{Name: "xapic/mode", run: xapicMode},
		{Name: "xapic/each-its-own", run: xapicEach},
		{Name: "xapic/beside-x2apic", run: xapicBeside},
		{Name: "xapic/fetch", run: xapicFetch},
		{Name: "xapic/walk", run: xapicWalk},
	}
	for _, m := range misuses {
		cases = append(cases, Case{Name: "xapic/misuse-" + m.name, run: func(r *rig) { xapicMisuse(r, m.code) }})
	}
	return cases
}

// reg is a register of the APIC's page, whose address is in R9.
func reg(n int64) asm.Mem { return asm.Ptr(asm.R9, 16*n).Dword() }

// onPage starts a guest that has the address of the page in R9.
func (r *rig) onPage(code func(*asm.Asm)) { r.onPageOf(0, code) }

func (r *rig) onPageOf(cpu int, code func(*asm.Asm)) {
	r.startCPU(cpu, mode64, func(a *asm.Asm) {
		a.Mov(asm.R9D, asm.Imm(x86.APICBaseDefault))
		code(a)
	})
	apic.Write(r.cpus[cpu].Area(), vcpu.APICSVR, 0x1FF, r.env.TSC())
}

// xapicReadOnly: writes of registers that can only be read have no effect.
func xapicReadOnly(r *rig) {
	const isr, some = vcpu.APICISR + vector/32, 0xA5A5_A5A5 - 1<<32
	r.onPage(func(a *asm.Asm) {
		for _, n := range []int64{vcpu.APICID, vcpu.APICVersion, vcpu.APICPPR, isr, vcpu.APICTMR, vcpu.APICIRR, vcpu.APICCurCount} {
			a.Mov(reg(n), asm.Imm(some))
		}
		a.Mov(asm.EAX, reg(vcpu.APICID))
		a.Mov(asm.EBX, reg(vcpu.APICVersion))
		a.Mov(asm.ECX, reg(vcpu.APICPPR))
		a.Mov(asm.EDX, reg(isr))
		a.Or(asm.EDX, reg(vcpu.APICTMR))
		a.Or(asm.EDX, reg(vcpu.APICIRR))
		a.Mov(asm.ESI, reg(vcpu.APICCurCount))
		a.Mov(asm.Abs(scratch), asm.EAX)
		mark(a, 1)
	})
	version, _ := apic.Read(r.area(), vcpu.APICVersion, 0)
	r.reachedAPIC(1)
	gpr := &r.area().GPR
	want(r, "APIC ID", r.word32(scratch), 0)
	want(r, "version", gpr[x86.RBX], version)
	want(r, "PPR", gpr[x86.RCX], 0)
	want(r, "ISR, TMR or IRR", gpr[x86.RDX], 0)
	want(r, "current count", gpr[x86.RSI], 0)
}

// xapicMasks: of a register's bits those that can be written are.
func xapicMasks(r *rig) {
	ones := asm.Imm(-1)
	r.onPage(func(a *asm.Asm) {
		a.Mov(reg(vcpu.APICLDR), ones)
		a.Mov(reg(vcpu.APICDFR), asm.Imm(0x0FFF_FFFF))
		a.Mov(reg(vcpu.APICICRHigh), ones)
		a.Mov(reg(vcpu.APICLVTError), ones)
		a.Mov(reg(vcpu.APICLVTLINT1), ones)
		a.Mov(reg(vcpu.APICSVR), ones)
		a.Mov(reg(vcpu.APICDivide), ones)
		a.Mov(reg(vcpu.APICTPR), ones)
		a.Mov(asm.EAX, reg(vcpu.APICLDR))
		a.Mov(asm.Abs(scratch), asm.EAX)
		a.Mov(asm.EAX, reg(vcpu.APICDFR))
		a.Mov(asm.Abs(scratch+4), asm.EAX)
		a.Mov(asm.EBX, reg(vcpu.APICICRHigh))
		a.Mov(asm.ECX, reg(vcpu.APICLVTError))
		a.Mov(asm.EDX, reg(vcpu.APICLVTLINT1))
		a.Mov(asm.ESI, reg(vcpu.APICSVR))
		a.Mov(asm.EDI, reg(vcpu.APICDivide))
		a.Mov(asm.EBP, reg(vcpu.APICTPR))
		mark(a, 1)
	})
	r.reachedAPIC(1)
	gpr := &r.area().GPR
	want(r, "LDR", r.word32(scratch), 0xFF00_0000)
	want(r, "DFR", r.word32(scratch+4), 0x0FFF_FFFF)
	want(r, "ICR, high half", gpr[x86.RBX], 0xFF00_0000)
	want(r, "LVT error", gpr[x86.RCX], 0x1_00FF)
	want(r, "LVT LINT1", gpr[x86.RDX], 0x1_A7FF)
	want(r, "SVR", gpr[x86.RSI], 0x3FF)
	want(r, "divide configuration", gpr[x86.RDI], 0xB)
	want(r, "TPR", gpr[x86.RBP], 0xFF)
}

// await ends interrupts until n have been taken.
func await(a *asm.Asm, n int64) {
	again := fmt.Sprintf("await-%d", n)
	a.Label(again)
	a.Mov(reg(vcpu.APICEOI), asm.Imm(0))
	a.Cmp(asm.Abs(countBase+4*vector).Dword(), asm.Imm(n))
	a.JccShort(asm.B, again)
}

// xapicTimer: a timer that counts, is changed while it counts, and does not
// count in TSC-deadline mode.
func xapicTimer(r *rig) {
	const periodic, deadlineMode, by1, count = 1 << 17, 2 << 17, 0xB, 200_000
	r.onPage(func(a *asm.Asm) {
		a.Mov(reg(vcpu.APICLVTTimer), asm.Imm(vector))
		a.Mov(reg(vcpu.APICDivide), asm.Imm(by1))
		a.Mov(reg(vcpu.APICInitCount), asm.Imm(1<<30))
		a.Mov(asm.ESI, reg(vcpu.APICCurCount))
		a.Mov(reg(vcpu.APICInitCount), asm.Imm(count))
		a.Sti()
		await(a, 1)
		a.Mov(reg(vcpu.APICLVTTimer), asm.Imm(periodic|vector))
		a.Mov(reg(vcpu.APICInitCount), asm.Imm(count))
		await(a, 3)
		a.Cli()
		a.Mov(reg(vcpu.APICLVTTimer), asm.Imm(deadlineMode|vector))
		a.Mov(reg(vcpu.APICInitCount), asm.Imm(7))
		a.Mov(asm.EBX, reg(vcpu.APICInitCount))
		a.Mov(asm.ECX, reg(vcpu.APICCurCount))
		mark(a, 1)
	})
	r.reachedAPIC(1)
	gpr := &r.area().GPR
	if n := gpr[x86.RSI]; n == 0 || n > 1<<30 {
		r.t.Fatalf("current count is %d; want one that counts down from %d", n, 1<<30)
	}
	if n := r.count(vector); n < 3 {
		r.t.Fatalf("%d interrupts taken; want 3", n)
	}
	want(r, "initial count, written in TSC-deadline mode", gpr[x86.RBX], count)
	want(r, "current count in TSC-deadline mode", gpr[x86.RCX], 0)
}

// writeBase writes IA32_APIC_BASE from the guest.
func writeBase(a *asm.Asm, mode int64) {
	a.Mov(asm.ECX, asm.Imm(x86.MSRAPICBase))
	a.Mov(asm.EAX, asm.Imm(x86.APICBaseDefault|x86.APICBaseBSP|mode))
	a.Xor(asm.EDX, asm.EDX)
	a.Wrmsr()
}

// xapicMode: the page is the APIC's in xAPIC mode only. What the guest writes
// there in another mode it does not find again.
func xapicMode(r *rig) {
	const version = 16 * vcpu.APICVersion
	leave := func(a *asm.Asm, mode int64, n uint8) {
		writeBase(a, mode)
		a.Mov(reg(vcpu.APICTPR), asm.Imm(0x77))
		a.Mov(reg(0x50), asm.Imm(0x77))
		a.Mov(asm.EBX, reg(vcpu.APICVersion))
		a.Mov(asm.ESI, reg(0x50))
		mark(a, n)
	}
	r.onPage(func(a *asm.Asm) {
		a.Mov(asm.EBX, reg(vcpu.APICVersion))
		mark(a, 1)
		leave(a, x86.APICBaseEnable|x86.APICBaseX2APIC, 2)
		leave(a, 0, 3)
		writeBase(a, x86.APICBaseEnable)
		a.Mov(asm.EBX, reg(vcpu.APICVersion))
		a.Mov(asm.ESI, reg(0x50))
		a.Mov(asm.EDI, reg(vcpu.APICTPR))
		mark(a, 4)
		leave(a, x86.APICBaseEnable|x86.APICBaseX2APIC, 5)
	})
	gpr := &r.area().GPR
	v, _ := apic.Read(r.area(), version/16, 0)
	for n := uint8(1); n <= 5; n++ {
		r.reachedAPIC(n)
		if n == 1 || n == 4 {
			want(r, "version", gpr[x86.RBX], v)
			continue
		}
		want(r, "what is where the version was", gpr[x86.RBX], 0xFFFF_FFFF)
		want(r, "what the guest has written where nothing is", gpr[x86.RSI], 0xFFFF_FFFF)
		want(r, "TPR", *r.area().APIC.Reg(vcpu.APICTPR), 0)
	}
	want(r, "TPR in xAPIC mode again", gpr[x86.RDI], 0)
}

// xapicEach: at the same address each vCPU has its own APIC.
func xapicEach(r *rig) {
	r.addCPU()
	for cpu := range 2 {
		r.onPageOf(cpu, func(a *asm.Asm) {
			a.Mov(reg(vcpu.APICTPR), asm.Imm(int64(0x10*(cpu+1))))
			a.Mov(reg(vcpu.APICLDR), asm.Imm(int64(cpu+1)<<24))
			mark(a, 1)
			a.Mov(asm.EBX, reg(vcpu.APICTPR))
			a.Mov(asm.ESI, reg(vcpu.APICLDR))
			a.Mov(asm.EDI, reg(vcpu.APICID))
			mark(a, 2)
		})
	}
	for n := uint8(1); n <= 2; n++ {
		for cpu := range 2 {
			r.reachedOn(cpu, n)
		}
	}
	for cpu := range uint64(2) {
		gpr := &r.cpus[cpu].Area().GPR
		want(r, "TPR", gpr[x86.RBX], 0x10*(cpu+1))
		want(r, "LDR", gpr[x86.RSI], (cpu+1)<<24)
		want(r, "APIC ID", gpr[x86.RDI], cpu<<24)
	}
}

// xapicBeside: of two vCPUs one leaves xAPIC mode, which changes nothing for the
// other, and comes back.
func xapicBeside(r *rig) {
	r.addCPU()
	r.onPage(func(a *asm.Asm) {
		for n := range uint8(4) {
			a.Mov(reg(vcpu.APICTPR), asm.Imm(int64(n)<<4))
			a.Mov(asm.EBX, reg(vcpu.APICTPR))
			a.Mov(asm.ESI, reg(0x50))
			mark(a, n)
		}
	})
	r.onPageOf(1, func(a *asm.Asm) {
		for n, mode := range []int64{x86.APICBaseEnable, x86.APICBaseEnable | x86.APICBaseX2APIC, 0, x86.APICBaseEnable} {
			writeBase(a, mode)
			a.Mov(reg(0x50), asm.Imm(0x77))
			a.Mov(asm.EBX, reg(vcpu.APICVersion))
			mark(a, uint8(n))
		}
	})
	version, _ := apic.Read(r.area(), vcpu.APICVersion, 0)
	for n, v := range []uint64{version, 0xFFFF_FFFF, 0xFFFF_FFFF, version} {
		r.reachedOn(1, uint8(n))
		want(r, "version", r.cpus[1].Area().GPR[x86.RBX], v)
		r.reachedOn(0, uint8(n))
		want(r, "TPR of the other", r.area().GPR[x86.RBX], uint64(n)<<4)
		want(r, "what the other finds where nothing is", r.area().GPR[x86.RSI], 0)
	}
}

// xapicFetch: a guest that executes the page comes out.
func xapicFetch(r *rig) {
	r.onPage(func(a *asm.Asm) {
		a.Mov(asm.EAX, reg(vcpu.APICVersion))
		mark(a, 1)
		a.JmpTo(asm.R9)
	})
	r.reachedAPIC(1)
	e := r.stage2Exit(x86.APICBaseDefault)
	want(r, "a fetch", e.Fetch, true)
	want(r, "finishing it", r.finish(0, e) != nil, true)
}

// xapicWalk: so does one that has its page tables there.
func xapicWalk(r *rig) {
	const at = 1 << 30
	r.onPage(func(a *asm.Asm) {
		a.Mov(asm.EAX, reg(vcpu.APICVersion))
		mark(a, 1)
		a.Mov(asm.EBX, asm.Imm(at))
		a.Mov(asm.EAX, asm.Ptr(asm.RBX, 0x10))
	})
	r.write64(pdptBase+8, x86.APICBaseDefault|x86.PTEPresent|x86.PTEWrite)
	r.reachedAPIC(1)
	e := r.stage2Exit(x86.APICBaseDefault)
	want(r, "a fetch", e.Fetch, false)
}

// misuses are accesses that no driver makes.
var misuses = []struct {
	name string
	code func(*asm.Asm)
}{
	{"unaligned", func(a *asm.Asm) {
		a.Mov(asm.Ptr(asm.R9, 0x83).Dword(), asm.Imm(0x1234))
		a.Mov(asm.EAX, asm.Ptr(asm.R9, 0x2E))
		a.Mov(asm.EAX, asm.Ptr(asm.R9, 0x1FF))
		a.Mov(asm.Ptr(asm.R9, 0x3EF).Dword(), asm.Imm(-1))
	}},
	{"narrow", func(a *asm.Asm) {
		a.Mov(asm.AL, asm.Ptr(asm.R9, 0x30))
		a.Mov(asm.AX, asm.Ptr(asm.R9, 0x32))
		a.Mov(asm.Ptr(asm.R9, 0x321).Byte(), asm.Imm(2))
		a.Mov(asm.Ptr(asm.R9, 0x20).Word(), asm.Imm(-1))
		a.Mov(asm.Ptr(asm.R9, 0x81).Byte(), asm.Imm(-1))
		a.Mov(asm.Ptr(asm.R9, 0x302).Byte(), asm.Imm(0xC))
	}},
	{"wide", func(a *asm.Asm) {
		a.Mov(asm.RAX, asm.Ptr(asm.R9, 0x20))
		a.Mov(asm.Ptr(asm.R9, 0x20).Qword(), asm.Imm(-1))
		a.Mov(asm.Ptr(asm.R9, 0x280).Qword(), asm.Imm(-1))
		a.Mov(asm.Ptr(asm.R9, 0x300).Qword(), asm.Imm(0))
	}},
	{"between", func(a *asm.Asm) {
		for _, off := range []int64{0, 0x34, 0x40, 0x50, 0x288, 0x3F0, 0x400, 0xABC, 0xFFC} {
			a.Mov(asm.Ptr(asm.R9, off).Dword(), asm.Imm(-1))
			a.Mov(asm.EAX, asm.Ptr(asm.R9, off))
		}
	}},
	{"modify", func(a *asm.Asm) {
		a.Or(asm.Ptr(asm.R9, 0x20).Dword(), asm.Imm(0x10))
		a.Inc(asm.Ptr(asm.R9, 0x30).Dword())
		a.Lock()
		a.Inc(asm.Ptr(asm.R9, 0xE0).Dword())
		a.Xchg(asm.Ptr(asm.R9, 0x3E0), asm.EAX)
		a.Add(asm.Ptr(asm.R9, 0xB0).Dword(), asm.Imm(1))
		a.Or(asm.Ptr(asm.R9, 0x400).Dword(), asm.Imm(-1))
	}},
	{"string", func(a *asm.Asm) {
		a.Cld()
		a.Mov(asm.RDI, asm.R9)
		a.Xor(asm.EAX, asm.EAX)
		a.Mov(asm.ECX, asm.Imm(1024))
		a.Rep()
		a.Stos(32)
		a.Mov(asm.RSI, asm.R9)
		a.Mov(asm.EDI, asm.Imm(scratch))
		a.Mov(asm.ECX, asm.Imm(1024))
		a.Rep()
		a.Movs(32)
		a.Mov(asm.RSI, asm.R9)
		a.Lea(asm.RDI, asm.Ptr(asm.R9, 8))
		a.Mov(asm.ECX, asm.Imm(200))
		a.Rep()
		a.Movs(32)
		a.Mov(asm.RSI, asm.R9)
		a.Mov(asm.ECX, asm.Imm(64))
		a.Rep()
		a.Lods(64)
	}},
	{"stack", func(a *asm.Asm) {
		a.Push(asm.Ptr(asm.R9, 0x30).Qword())
		a.Pop(asm.Ptr(asm.R9, 0x30).Qword())
	}},
	{"end", func(a *asm.Asm) {
		a.Mov(asm.EAX, asm.Ptr(asm.R9, 0xFFE))
		a.Mov(asm.Ptr(asm.R9, 0xFFD).Dword(), asm.Imm(-1))
	}},
}

// xapicMisuse: such an access does not stop the guest, and changes nothing that
// software cannot change; afterwards the APIC works.
func xapicMisuse(r *rig, code func(*asm.Asm)) {
	r.onPage(func(a *asm.Asm) {
		a.Mov(asm.EAX, reg(vcpu.APICVersion)) // whatever it takes to reach it is done
		code(a)
		mark(a, 1)
		a.Mov(reg(vcpu.APICSVR), asm.Imm(0x1FF))
		a.Mov(reg(vcpu.APICTPR), asm.Imm(0))
		a.Mov(asm.EBX, reg(vcpu.APICID))
		a.Mov(asm.ESI, reg(vcpu.APICVersion))
		a.Mov(asm.EDI, reg(0x40))
		a.Mov(asm.EBP, asm.Ptr(asm.R9, 0xFFC))
		a.Mov(reg(vcpu.APICICR), asm.Imm(icrSelf|vector))
		a.Sti()
		a.Nop()
		a.Cli()
		a.Mov(reg(vcpu.APICEOI), asm.Imm(0))
		mark(a, 2)
	})
	version, _ := apic.Read(r.area(), vcpu.APICVersion, 0)
	r.reachedAPIC(1)
	r.reachedAPIC(2)
	gpr := &r.area().GPR
	want(r, "APIC ID", gpr[x86.RBX], 0)
	want(r, "version", gpr[x86.RSI], version)
	want(r, "what is between the registers", gpr[x86.RDI], 0)
	want(r, "what is at the end of the page", gpr[x86.RBP], 0)
	want(r, "interrupts taken", r.count(vector), 1)
	want(r, "ISR", *r.area().APIC.Reg(vcpu.APICISR + vector/32), 0)
}
