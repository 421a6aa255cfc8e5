package hvtest

import (
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

// eventCases: exceptions and NMIs enter the guest once, with their error code,
// and an event whose delivery was cut short is delivered again.
func eventCases() []Case {
	var cases []Case
	for _, m := range modes {
		cases = append(cases,
			Case{Name: "event/exception/" + m.name, run: func(r *rig) { exception(r, m) }},
			Case{Name: "event/own-exception/" + m.name, run: func(r *rig) { ownException(r, m) }},
			Case{Name: "event/nmi/" + m.name, run: func(r *rig) { nmi(r, m) }},
		)
	}
	return append(cases,
		Case{Name: "event/error-code", run: errorCode},
		Case{Name: "event/page-fault", run: pageFault},
		Case{Name: "event/resume-flag", run: resumeFlag},
		Case{Name: "event/debug", run: debugTrap},
		Case{Name: "event/nmi-blocked", run: nmiBlocked},
		Case{Name: "event/nmi-two", run: nmiTwo},
		Case{Name: "event/nmi-kept", run: nmiKept},
		Case{Name: "event/nmi-other", run: nmiOther},
		Case{Name: "event/nmi-loaded", run: nmiLoaded},
		Case{Name: "event/redelivery", run: redelivery},
		Case{Name: "event/redelivery-of-own", run: redeliveryOfOwn},
		Case{Name: "event/cancel", run: cancelled},
		Case{Name: "event/double-fault", run: doubleFault},
		Case{Name: "event/triple-fault-kept", run: tripleFaultKept},
	)
}

func injected(vector uint8, code ...uint32) vcpu.Event {
	ev := vcpu.Event{Type: vcpu.EventException, Vector: vector}
	if len(code) != 0 {
		ev.HasError, ev.ErrorCode = true, code[0]
	}
	return ev
}

// exception: an injected exception without an error code; the guest returns
// to where it was.
func exception(r *rig, m mode) {
	r.start(m, func(a *asm.Asm) {
		mark(a, 1)
		mark(a, 2)
	})
	r.reached(1)
	r.must(r.cpus[0].Inject(injected(x86.VectorUD)), "Inject")
	r.reached(2)
	want(r, "#UD taken", r.count(x86.VectorUD), 1)
}

// ownException: the guest's own exceptions need nobody.
func ownException(r *rig, m mode) {
	r.start(m, func(a *asm.Asm) {
		a.Int3()
		a.Int(0x21)
		mark(a, 1)
	})
	r.reached(1)
	want(r, "#BP taken", r.count(x86.VectorBP), 1)
	want(r, "INT 21H taken", r.count(0x21), 1)
}

func errorCode(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		mark(a, 1)
		mark(a, 2)
	})
	r.reached(1)
	r.must(r.cpus[0].Inject(injected(x86.VectorGP, 0x1234)), "Inject")
	r.reached(2)
	want(r, "#GP taken", r.count(x86.VectorGP), 1)
	want(r, "error code", r.code(x86.VectorGP), 0x1234)
}

// pageFault: CR2 is loaded with the event.
func pageFault(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		mark(a, 1)
		a.Mov(asm.RBX, asm.CR2)
		mark(a, 2)
	})
	r.reached(1)
	ev := injected(x86.VectorPF, x86.PFWrite)
	ev.CR2 = 0x7FFF_1234_5000
	r.must(r.cpus[0].Inject(ev), "Inject")
	r.reached(2)
	want(r, "#PF taken", r.count(x86.VectorPF), 1)
	want(r, "error code", r.code(x86.VectorPF), x86.PFWrite)
	want(r, "CR2 in the guest", r.area().GPR[x86.RBX], 0x7FFF_1234_5000)
}

// resumeFlag: a fault pushes the flags with RF set. A trap, an NMI and an interrupt push RF as it was.
func resumeFlag(r *rig) {
	events := []struct {
		ev vcpu.Event
		rf bool
	}{
		{injected(x86.VectorUD), true},
		{injected(x86.VectorDB), false},
		{injected(x86.VectorGP, 0x40), true},
		{vcpu.Event{Type: vcpu.EventNMI, Vector: x86.VectorNMI}, false},
	}
	r.start(mode64, func(a *asm.Asm) {
		for range len(events) + 1 {
			mark(a, 1)
		}
	})
	r.reached(1)
	for i, x := range events {
		a := asm.New(asm.Bits64, scratch+0x40*uint64(i))
		if x.ev.HasError {
			a.Pop(asm.RBX)
		}
		a.Mov(asm.RBX, asm.Ptr(asm.RSP, 16))
		a.Iret(64)
		p, err := a.Bytes()
		r.must(err, "assembling")
		r.write(scratch+0x40*uint64(i), p)
		r.gate(mode64, uint64(x.ev.Vector), scratch+0x40*uint64(i))
		r.must(r.cpus[0].Inject(x.ev), "Inject")
		r.reached(1)
		want(r, "RF pushed by "+x86.VectorName(x.ev.Vector), r.area().GPR[x86.RBX]&x86.FlagRF != 0, x.rf)
	}
}

// debugTrap: the handler of a debug exception may use the debug registers, which DR7.GD
// protects from all others.
func debugTrap(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Mov(asm.EAX, asm.Imm(x86.DR7Reserved|x86.DR7GD))
		a.Mov(asm.DR7, asm.RAX)
		a.Mov(asm.RAX, asm.RSP)
		for _, v := range []asm.Operand{
			asm.Imm(selData), asm.RAX, asm.Imm(x86.FlagReserved1 | x86.FlagTF), asm.Imm(selCode), asm.Addr{Label: "traced"},
		} {
			a.Push(v)
		}
		a.Iret(64)
		a.Label("traced")
		a.Nop() // the trap comes behind it
		mark(a, 1)
	})
	a := asm.New(asm.Bits64, scratch)
	a.Inc(asm.Abs(countBase + 4*x86.VectorDB).Dword())
	a.Mov(asm.RBX, asm.DR7)
	a.And(asm.Ptr(asm.RSP, 16).Qword(), asm.Imm(^x86.FlagTF))
	a.Iret(64)
	p, err := a.Bytes()
	r.must(err, "assembling")
	r.write(scratch, p)
	r.gate(mode64, x86.VectorDB, scratch)
	r.reached(1)
	want(r, "#DB taken", r.count(x86.VectorDB), 1)
	want(r, "DR7 in the handler", r.area().GPR[x86.RBX], x86.DR7Reserved)
}

// redelivery: an injected event meets a missing page on its way into the
// guest, is pending then, and is delivered once when the page is there.
func redelivery(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		mark(a, 1)
		mark(a, 2)
	})
	r.reached(1)
	r.must(r.cpus[0].Inject(injected(x86.VectorGP, 0x40)), "Inject")
	r.unmapPage(idtBase)
	r.stage2Exit(idtBase)
	ev, ok := r.cpus[0].Pending()
	want(r, "an event is pending", ok, true)
	want(r, "pending vector", ev.Vector, x86.VectorGP)
	want(r, "pending type", ev.Type, vcpu.EventException)
	want(r, "pending error code", ev.ErrorCode, 0x40)
	r.mapPage(idtBase)
	r.reached(2)
	want(r, "#GP taken", r.count(x86.VectorGP), 1)
	want(r, "error code", r.code(x86.VectorGP), 0x40)
	_, ok = r.cpus[0].Pending()
	want(r, "an event is pending", ok, false)
}

// redeliveryOfOwn: the same for an exception of the guest's own, several
// times over.
func redeliveryOfOwn(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Mov(asm.EBX, asm.Imm(0x30))
		a.Mov(asm.DS, asm.BX) // beyond the GDT: #GP(30H)
		mark(a, 1)
	})
	// A handler that steps over MOV DS, which is two bytes long.
	a := asm.New(asm.Bits64, scratch)
	a.Inc(asm.Abs(countBase + 4*x86.VectorGP).Dword())
	a.Pop(asm.RAX)
	a.Add(asm.Ptr(asm.RSP, 0).Qword(), asm.Imm(2))
	a.Iret(64)
	p, err := a.Bytes()
	r.must(err, "assembling")
	r.write(scratch, p)
	r.gate(mode64, x86.VectorGP, scratch)
	stack := uint64(stackTop-8) &^ x86.PageOffset4K
	r.unmapPage(idtBase)
	r.unmapPage(stack)
	r.stage2Exit(idtBase)
	r.mapPage(idtBase)
	r.stage2Exit(stack)
	r.mapPage(stack)
	r.reached(1)
	want(r, "#GP taken", r.count(x86.VectorGP), 1)
}

// cancelled: Cancel drops the pending event.
func cancelled(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		mark(a, 1)
		mark(a, 2)
	})
	r.reached(1)
	r.must(r.cpus[0].Inject(injected(x86.VectorUD)), "Inject")
	r.unmapPage(idtBase)
	e := r.stage2Exit(idtBase)
	e.Cancel = true
	r.mapPage(idtBase)
	r.reached(2)
	want(r, "#UD taken", r.count(x86.VectorUD), 0)
}

// doubleFault: an exception injected while a contributory one is pending
// becomes #DF.
func doubleFault(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		mark(a, 1)
		mark(a, 2)
	})
	r.reached(1)
	r.must(r.cpus[0].Inject(injected(x86.VectorGP, 0)), "Inject")
	r.unmapPage(idtBase)
	r.stage2Exit(idtBase)
	r.must(r.cpus[0].Inject(injected(x86.VectorNP, 8)), "Inject")
	r.mapPage(idtBase)
	r.reached(2)
	want(r, "#DF taken", r.count(x86.VectorDF), 1)
	want(r, "#GP taken", r.count(x86.VectorGP), 0)
	want(r, "#NP taken", r.count(x86.VectorNP), 0)
	want(r, "error code", r.code(x86.VectorDF), 0)
}

// tripleFaultKept: a vCPU that is stopped between a triple fault and its exit has that
// in its state, and no event.
func tripleFaultKept(r *rig) {
	r.start(mode64, func(a *asm.Asm) { mark(a, 1) })
	r.reached(1)
	r.unmapPage(idtBase)
	for _, vector := range []uint8{x86.VectorGP, x86.VectorGP, x86.VectorGP} {
		r.must(r.cpus[0].Inject(injected(vector, 0)), "Inject")
		if s := r.state(); s.Activity == x86.ActivityRunning {
			r.stage2Exit(idtBase)
		}
	}
	r.leave()
	r.next(vcpu.KindKick)
	_, ok := r.cpus[0].Pending()
	want(r, "an event is pending", ok, false)
	s := r.state()
	want(r, "activity", s.Activity, x86.ActivityShutdown)
	r.must(r.cpus[0].Load(x86.GroupInterrupt, new(x86.State)), "Load")
	want(r, "activity after another state was loaded", r.state().Activity, x86.ActivityRunning)
	r.must(r.cpus[0].Load(x86.GroupInterrupt, s), "Load")
	r.next(vcpu.KindShutdown)
}

// state is vCPU 0's state of events.
func (r *rig) state() *x86.State {
	r.t.Helper()
	s := new(x86.State)
	r.must(r.cpus[0].Store(x86.GroupInterrupt, s), "Store")
	return s
}
