package hvtest

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/asm"
)

// Cases of a guest that uses its APIC, by MSRs in x2APIC mode and by its page in
// xAPIC mode. Whether the processor serves an access or the loop or its caller
// does is the backend's matter: what comes of it is the same.

// apicCases run in both modes.
func apicCases() []Case {
	var cases []Case
	for _, c := range []Case{
		{Name: "registers", run: apicRegisters},
		{Name: "level", run: apicLevel},
		{Name: "disabled", run: apicDisabled},
		{Name: "switch", run: apicSwitch},
		{Name: "closed-eoi", run: apicClosedEOI},
		{Name: "closed-self", run: apicClosedSelf},
		{Name: "closed-cli", run: apicClosedCLI},
	} {
		cases = append(cases,
			Case{Name: "xapic/" + c.Name, run: c.run},
			Case{Name: "x2apic/" + c.Name, run: func(r *rig) {
				r.x2apic = true
				c.run(r)
			}})
	}
	return cases
}

// useX2APIC puts the APIC in x2APIC mode if the case asks for it.
func (r *rig) useX2APIC() {
	if r.x2apic {
		apic.WriteBase(r.area(), x86.APICBaseDefault|x86.APICBaseEnable|x86.APICBaseX2APIC|x86.APICBaseBSP, r.env.TSC())
	}
}

// put writes an APIC register from the guest.
func (r *rig) put(a *asm.Asm, reg, value int64) {
	if !r.x2apic {
		a.Mov(asm.R9D, asm.Imm(x86.APICBaseDefault))
		a.Mov(asm.Ptr(asm.R9, 16*reg).Dword(), asm.Imm(value))
		return
	}
	a.Mov(asm.ECX, asm.Imm(x86.MSRx2APICBase+reg))
	a.Mov(asm.EAX, asm.Imm(value))
	a.Xor(asm.EDX, asm.EDX)
	a.Wrmsr()
}

// get reads one into EAX.
func (r *rig) get(a *asm.Asm, reg int64) {
	if !r.x2apic {
		a.Mov(asm.R9D, asm.Imm(x86.APICBaseDefault))
		a.Mov(asm.EAX, asm.Ptr(asm.R9, 16*reg))
		return
	}
	a.Mov(asm.ECX, asm.Imm(x86.MSRx2APICBase+reg))
	a.Rdmsr()
}

const icrSelf = 1<<18 | 1<<14

// sendSelf sends an interrupt to oneself, in the shortest way that the mode has.
func (r *rig) sendSelf(a *asm.Asm, vector int64) {
	if r.x2apic {
		r.put(a, vcpu.APICSelfIPI, vector)
	} else {
		r.put(a, vcpu.APICICR, icrSelf|vector)
	}
}

// reachedAPIC expects the guest to come to mark(n), and serves the exits of its accesses to APIC registers on the way.
func (r *rig) reachedAPIC(n uint8) { r.reachedOn(0, n) }

func (r *rig) reachedOn(cpu int, n uint8) {
	r.t.Helper()
	for {
		e := r.run(cpu)
		if r.serveAPIC(cpu, e) {
			continue
		}
		want(r, "exit", e.Kind, vcpu.KindPIO)
		want(r, "mark", uint8(e.Data), n)
		return
	}
}

// serveAPIC serves an access to the APIC of a vCPU, if the exit is one.
func (r *rig) serveAPIC(cpu int, e *vcpu.Exit) bool {
	r.t.Helper()
	area := r.cpus[cpu].Area()
	switch e.Kind {
	case vcpu.KindStage2, vcpu.KindMMIO:
		r.must(r.finish(cpu, e), "emulating an access to the APIC's page")
	case vcpu.KindWRMSR:
		r.act(cpu, r.writeMSR(area, e))
	case vcpu.KindRDMSR:
		v, ok := apic.ReadMSR(area, e.MSR, r.env.TSC())
		e.Data = v
		if !ok {
			r.faultMSR(cpu)
		}
	default:
		return false
	}
	return true
}

func (r *rig) writeMSR(area *vcpu.Area, e *vcpu.Exit) apic.Action {
	if e.MSR == x86.MSRAPICBase {
		return apic.WriteBase(area, e.Data, r.env.TSC())
	}
	return apic.WriteMSR(area, e.MSR, e.Data, r.env.TSC())
}

// act does what follows from a write of a register.
func (r *rig) act(cpu int, act apic.Action) {
	area := r.cpus[cpu].Area()
	switch {
	case act&apic.ActionGP != 0:
		r.faultMSR(cpu)
	case act&apic.ActionIPI != 0:
		apic.Send(r.vm.Area(), area, apic.ICR(area), func(*vcpu.Area) {})
	case act&apic.ActionEOI != 0:
		r.ended = append(r.ended, act.Vector())
	}
}

// faultMSR refuses an access.
func (r *rig) faultMSR(cpu int) {
	r.exits[cpu].Emulated = true
	r.must(r.cpus[cpu].Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorGP, HasError: true}), "Inject")
}

// apicRegisters: what the guest writes it reads, the self-IPI registers make
// interrupts, and each ends with its EOI.
func apicRegisters(r *rig) {
	const first, second = 0x21, 0x2A
	r.start(mode64, func(a *asm.Asm) {
		r.put(a, vcpu.APICTPR, 0x35)
		r.get(a, vcpu.APICTPR)
		a.Mov(asm.EBX, asm.EAX)
		r.get(a, vcpu.APICPPR)
		a.Mov(asm.ESI, asm.EAX)
		r.put(a, vcpu.APICTPR, 0)
		r.sendSelf(a, first)
		r.put(a, vcpu.APICICR, icrSelf|second)
		r.get(a, vcpu.APICIRR+1)
		a.Mov(asm.EDI, asm.EAX)
		mark(a, 1)
		a.Sti()
		a.Nop()
		mark(a, 2)
		r.get(a, vcpu.APICISR+1)
		a.Mov(asm.EBX, asm.EAX)
		r.put(a, vcpu.APICEOI, 0)
		a.Nop()
		mark(a, 3)
		r.put(a, vcpu.APICEOI, 0)
		r.get(a, vcpu.APICISR+1)
		a.Mov(asm.EBX, asm.EAX)
		r.sendSelf(a, 5) // no vector of an interrupt
		r.put(a, vcpu.APICESR, 0)
		r.get(a, vcpu.APICESR)
		a.Mov(asm.ESI, asm.EAX)
		r.get(a, vcpu.APICID)
		a.Mov(asm.EDI, asm.EAX)
		mark(a, 4)
	})
	r.enableAPIC()
	r.reachedAPIC(1)
	gpr := &r.area().GPR
	want(r, "TPR", gpr[x86.RBX], 0x35)
	want(r, "PPR", gpr[x86.RSI], 0x35)
	want(r, "IRR", gpr[x86.RDI], 1<<(first%32)|1<<(second%32))
	r.reachedAPIC(2)
	want(r, "interrupts taken, higher vector", r.count(second), 1)
	want(r, "interrupts taken, lower vector before EOI", r.count(first), 0)
	r.reachedAPIC(3)
	want(r, "ISR", gpr[x86.RBX], 1<<(second%32))
	want(r, "interrupts taken, lower vector", r.count(first), 1)
	r.reachedAPIC(4)
	want(r, "ISR after both EOIs", gpr[x86.RBX], 0)
	want(r, "ESR", gpr[x86.RSI], 1<<5)
	id := uint64(r.area().ID)
	if !r.x2apic {
		id <<= 24
	}
	want(r, "APIC ID", gpr[x86.RDI], id)
}

// apicLevel: the EOI of a level-triggered interrupt is reported, and the EOI of an edge-triggered one is not.
func apicLevel(r *rig) {
	const level, edge = 0x25, 0x2B
	r.start(mode64, func(a *asm.Asm) {
		a.Sti()
		a.Nop()
		mark(a, 1)
		r.put(a, vcpu.APICEOI, 0)
		mark(a, 2)
		r.put(a, vcpu.APICEOI, 0)
		mark(a, 3)
	})
	r.enableAPIC()
	apic.SetIRR(r.area(), edge, false)
	apic.SetIRR(r.area(), level, true)
	r.reachedAPIC(1)
	r.reachedAPIC(2)
	want(r, "interrupts taken, level-triggered", r.count(level), 1)
	r.wantEOI(level)
	r.reachedAPIC(3)
	want(r, "interrupts taken, edge-triggered", r.count(edge), 1)
}

// wantEOI expects the guest to end a level-triggered interrupt.
func (r *rig) wantEOI(vector uint8) {
	r.t.Helper()
	e := r.run(0)
	if e.Kind == vcpu.KindEOI {
		want(r, "vector of the EOI", e.Data, uint64(vector))
		return
	}
	if !r.serveAPIC(0, e) || len(r.ended) != 1 {
		r.t.Fatalf("exit %v; want the end of vector %#x", e.Kind, vector)
	}
	want(r, "vector of the EOI", r.ended[0], vector)
}

// apicDisabled: an APIC that software has disabled takes no interrupt.
func apicDisabled(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		mark(a, 1)
		r.put(a, vcpu.APICSVR, 0xFF)
		r.sendSelf(a, vector)
		a.Sti()
		a.Nop()
		mark(a, 2)
	})
	r.enableAPIC()
	r.reachedAPIC(1)
	r.reachedAPIC(2)
	want(r, "interrupts taken", r.count(vector), 0)
}

// apicSwitch: interrupts in service and requested stay when software disables
// and enables the APIC, and when the owner of the vCPU has looked at it.
func apicSwitch(r *rig) {
	const low, high = 0x22, 0x2C
	r.start(mode64, func(a *asm.Asm) {
		a.Sti()
		a.Nop()
		mark(a, 1)
		r.put(a, vcpu.APICSVR, 0xFF)
		r.put(a, vcpu.APICSVR, 0x1FF)
		a.Nop()
		mark(a, 2)
		r.put(a, vcpu.APICEOI, 0)
		a.Nop()
		mark(a, 3)
	})
	r.enableAPIC()
	apic.SetIRR(r.area(), high, false)
	apic.SetIRR(r.area(), low, false)
	r.reachedAPIC(1)
	want(r, "interrupts taken", r.count(high), 1)
	var regs [apic.StateRegs]uint32
	errors := apic.Export(r.area(), &regs)
	want(r, "ISR of the saved state", regs[vcpu.APICISR+high/32], 1<<(high%32))
	want(r, "IRR of the saved state", regs[vcpu.APICIRR+low/32], 1<<(low%32))
	want(r, "the state can be loaded", apic.Import(r.area(), r.area().APICBase, &regs, errors), true)
	r.must(r.cpus[0].Load(0, new(x86.State)), "Load")
	r.reachedAPIC(2)
	want(r, "interrupts taken in the class of one in service", r.count(low), 0)
	r.reachedAPIC(3)
	want(r, "interrupts taken after EOI", r.count(low), 1)
}

// linger keeps the guest busy, with interrupts disabled, for longer than the
// host leaves it alone. It disables them again and again, as nested critical
// sections do.
func linger(a *asm.Asm) {
	a.Mov(asm.ECX, asm.Imm(100_000))
	a.Label("linger")
	a.Cli()
	a.Dec(asm.ECX)
	a.JccShort(asm.NE, "linger")
}

// startClosing starts a guest that can be interrupted until it has marked 1. It
// then disables interrupts by itself, so that it is not entered so, does what
// access says with its APIC, lingers, marks 2, enables interrupts and marks 3.
func (r *rig) startClosing(access func(*asm.Asm)) {
	r.start(mode64, func(a *asm.Asm) {
		a.Sti()
		a.Nop()
		mark(a, 1)
		a.Nop()
		a.Cli()
		access(a)
		linger(a)
		mark(a, 2)
		a.Sti()
		a.Nop()
		mark(a, 3)
	})
	r.enableAPIC()
	r.reachedAPIC(1)
}

// apicClosedEOI: an interrupt that becomes due while the guest has interrupts
// disabled, because the one before it ends, waits until it enables them,
// whatever the host's interrupts do meanwhile.
func apicClosedEOI(r *rig) {
	const low, high = 0x22, 0x2C // one class
	r.startClosing(func(a *asm.Asm) { r.put(a, vcpu.APICEOI, 0) })
	apic.SetIRR(r.area(), high, false)
	apic.SetIRR(r.area(), low, false)
	r.reachedAPIC(2)
	want(r, "interrupts taken, higher vector", r.count(high), 1)
	want(r, "interrupts taken with IF clear", r.count(low), 0)
	r.reachedAPIC(3)
	want(r, "interrupts taken, lower vector", r.count(low), 1)
}

// apicClosedSelf: the same of one that the guest sends to itself.
func apicClosedSelf(r *rig) {
	r.startClosing(func(a *asm.Asm) { r.sendSelf(a, vector) })
	r.reachedAPIC(2)
	want(r, "interrupts taken with IF clear", r.count(vector), 0)
	r.reachedAPIC(3)
	want(r, "interrupts taken", r.count(vector), 1)
}

// apicClosedCLI: the same of one that waits when the guest is entered.
func apicClosedCLI(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		linger(a)
		mark(a, 1)
		a.Sti()
		a.Nop()
		mark(a, 2)
	})
	r.enableAPIC()
	apic.SetIRR(r.area(), vector, false)
	r.reachedAPIC(1)
	want(r, "interrupts taken with IF clear", r.count(vector), 0)
	r.reachedAPIC(2)
	want(r, "interrupts taken", r.count(vector), 1)
}
