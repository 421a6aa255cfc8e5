package hvtest

import (
	"time"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/asm"
)

// requestCases: what other CPUs ask for through Area.Request and Kick.
func requestCases() []Case {
	return []Case{
		{Name: "kick/before", run: kickBefore},
		{Name: "kick/running", run: kickRunning},
		{Name: "kick/busy", run: kickBusy},
		{Name: "kick/halted", run: kickHalted},
		{Name: "kick/often", run: kickOften},
		{Name: "poll/running", run: pollEnds(spin)},
		{Name: "poll/halt", run: pollEnds((*asm.Asm).Hlt)},
		{Name: "poll/exit", run: pollEnds(func(a *asm.Asm) { mark(a, 1) })},
		{Name: "request/nmi", run: requestNMI},
		{Name: "request/init-sipi", run: initSIPI},
		{Name: "request/deadline", run: deadline},
		{Name: "request/none", run: undisturbed},
		{Name: "request/interrupt-running", run: interruptRunning},
		{Name: "request/two-vcpus", run: twoVCPUs},
		{Name: "request/two-spin", run: twoSpin},
	}
}

// spin is a guest that never exits by itself.
func spin(a *asm.Asm) {
	a.Label("spin")
	a.Inc(asm.Abs(scratch).Dword())
	a.Jmp("spin")
}

// leave asks vCPU 0 to come out.
func (r *rig) leave() {
	r.area().Request.Or(vcpu.RequestExit)
	r.cpus[0].Kick()
}

// kickBefore: a kick before Run makes the next Run come back at once, and only
// that one.
func kickBefore(r *rig) {
	r.start(mode64, func(a *asm.Asm) { mark(a, 1) })
	r.leave()
	r.next(vcpu.KindKick)
	want(r, "RIP", r.area().RIP, codeBase)
	want(r, "requests left", r.area().Request.Load(), 0)
	r.reached(1)
}

// leaveRunning asks vCPU 0 to come out when it has counted at scratch. A busy machine may
// take its time until then.
func (r *rig) leaveRunning() {
	for limit := time.Now().Add(5 * time.Second); r.word32(scratch) == 0 && time.Now().Before(limit); {
		time.Sleep(time.Millisecond)
	}
	r.leave()
}

func kickRunning(r *rig) {
	r.start(mode64, spin)
	r.after(r.leaveRunning)
	r.next(vcpu.KindKick)
	if r.word32(scratch) == 0 {
		r.t.Fatalf("the guest did not run before the kick")
	}
}

// kickBusy: also out of a loop of exits that need no Go, with interrupts disabled.
func kickBusy(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Label("again")
		a.Xor(asm.EAX, asm.EAX)
		a.Cpuid()
		a.Inc(asm.Abs(scratch).Dword())
		a.Jmp("again")
	})
	r.area().CPUID[0] = vcpu.CPUIDEntry{EAX: 1}
	r.area().NumCPUID = 1
	r.after(r.leaveRunning)
	r.next(vcpu.KindKick)
	if r.area().Exits[vcpu.KindCPUID] == 0 {
		r.t.Fatalf("the guest did not execute CPUID before the kick")
	}
}

// kickHalted: also with interrupts closed, and the guest goes on waiting then.
func kickHalted(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Hlt()
		mark(a, 1)
	})
	r.enableAPIC()
	r.after(r.leave)
	r.next(vcpu.KindKick)
	want(r, "activity", x86.Activity(r.area().Activity), x86.ActivityHalted)
	r.after(r.leave)
	r.next(vcpu.KindKick)
	r.area().Request.Or(vcpu.RequestNMI)
	r.reached(1)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 1)
}

// kickOften: of many kicks that race with entries and exits, none is lost.
func kickOften(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Label("again")
		mark(a, 1)
		a.Jmp("again")
	})
	// On one CPU a round lasts until the vCPU's thread gives its P away, up to a
	// millisecond.
	const rounds = 100
	answer, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for range rounds {
			r.leave()
			if _, more := <-answer; !more {
				return
			}
		}
	}()
	defer func() {
		close(answer)
		<-done
	}()
	for kicks := 0; kicks < rounds; {
		switch e := r.run(0); e.Kind {
		case vcpu.KindKick:
			kicks++
			answer <- struct{}{}
		case vcpu.KindPIO:
		default:
			want(r, "exit", e.Kind, vcpu.KindKick)
		}
	}
}

// requestNMI: an NMI from another CPU reaches a guest with interrupts closed.
func requestNMI(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Label("wait")
		a.Cmp(asm.Abs(countBase+4*x86.VectorNMI).Dword(), asm.Imm(0))
		a.Jcc(asm.E, "wait")
		mark(a, 1)
	})
	r.after(func() {
		r.area().Request.Or(vcpu.RequestNMI)
		r.cpus[0].Kick()
	})
	r.reached(1)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 1)
}

// initSIPI: INIT comes out of a running vCPU, and the start-up IPI out of one
// that waits for it. A vCPU that waits does nothing else.
func initSIPI(r *rig) {
	r.start(mode64, spin)
	r.area().Request.Or(vcpu.RequestINIT)
	r.next(vcpu.KindINIT)

	s := state(mode16)
	s.Init()
	s.Activity = x86.ActivityWaitSIPI
	r.must(r.cpus[0].Load(x86.GroupAll&^x86.GroupTSC, s), "Load")
	r.exits[0].Emulated = true
	area, v := r.area(), r.cpus[0]
	r.after(func() {
		area.SIPI.Store(codeBase >> 12)
		area.Request.Or(vcpu.RequestSIPI)
		v.Kick()
	})
	e := r.next(vcpu.KindSIPI)
	want(r, "start-up vector", e.Data, codeBase>>12)

	a := asm.New(asm.Bits16, 0)
	mark(a, 1)
	p, err := a.Bytes()
	r.must(err, "assembling")
	r.write(codeBase, p)
	s.StartUp(uint8(e.Data))
	r.must(v.Load(x86.GroupAll&^x86.GroupTSC, s), "Load")
	e.Emulated = true
	r.reached(1)
}

// deadline: past the VM's deadline no guest is entered, even one that never
// exits.
func deadline(r *rig) {
	r.start(mode64, spin)
	until := &r.vm.Area().RunUntil
	until.Store(r.env.TSC() + r.env.TSCHz/50)
	r.next(vcpu.KindDeadline)
	if r.env.TSC() < until.Load() {
		r.t.Fatalf("KindDeadline came before the deadline")
	}
	r.next(vcpu.KindDeadline)
	until.Store(0)
	r.after(r.leave)
	r.next(vcpu.KindKick)
}

// undisturbed: a guest that computes with interrupts disabled is left alone, but
// for the interrupts that the host has for itself.
func undisturbed(r *rig) {
	const perSecond, some = 10_000, 100 // interrupts that the host may have
	r.start(mode64, spin)
	begin := r.env.TSC()
	r.vm.Area().RunUntil.Store(begin + r.env.TSCHz/50)
	r.next(vcpu.KindDeadline)
	micros := (r.env.TSC() - begin) / (r.env.TSCHz / 1_000_000)
	if n := r.area().Exits[vcpu.KindExtInt]; n > some+micros*perSecond/1_000_000 {
		r.t.Fatalf("%d exits for interrupts of the host in %d microseconds", n, micros)
	}
}

// interruptRunning: an interrupt set from another CPU reaches a guest that
// never exits.
func interruptRunning(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Sti()
		a.Label("wait")
		a.Cmp(asm.Abs(countBase+4*vector).Dword(), asm.Imm(0))
		a.Jcc(asm.E, "wait")
		mark(a, 1)
	})
	r.enableAPIC()
	r.after(func() {
		apic.SetIRR(r.area(), vector, false)
		r.cpus[0].Kick()
	})
	r.reached(1)
}

// twoVCPUs: two of one VM run at once and see each other's memory.
func twoVCPUs(r *rig) {
	r.addCPU()
	r.start(mode64, func(a *asm.Asm) {
		a.Mov(asm.Abs(scratch).Dword(), asm.Imm(7))
		a.Label("wait")
		a.Cmp(asm.Abs(scratch+4).Dword(), asm.Imm(9))
		a.Jcc(asm.NE, "wait")
		mark(a, 1)
	})
	r.startCPU(1, mode64, func(a *asm.Asm) {
		a.Label("wait")
		a.Cmp(asm.Abs(scratch).Dword(), asm.Imm(7))
		a.Jcc(asm.NE, "wait")
		a.Mov(asm.Abs(scratch+4).Dword(), asm.Imm(9))
		mark(a, 2)
	})
	second := r.background(1)
	r.reached(1)
	r.must(<-second, "Run of vCPU 1")
	want(r, "exit of vCPU 1", r.exits[1].Kind, vcpu.KindPIO)
	want(r, "mark of vCPU 1", r.exits[1].Data, 2)
}

// twoSpin: vCPUs that wait in loops with PAUSE, with interrupts disabled, give
// each other the CPU, and the host gets it all the same.
func twoSpin(r *rig) {
	r.addCPU()
	wait := func(a *asm.Asm) {
		a.Label("wait")
		a.Pause()
		a.JmpShort("wait")
	}
	r.start(mode64, wait)
	r.startCPU(1, mode64, wait)
	r.after(func() {
		for _, v := range r.cpus {
			v.Area().Request.Or(vcpu.RequestExit)
			v.Kick()
		}
	})
	second := r.background(1)
	r.next(vcpu.KindKick)
	r.must(<-second, "Run of vCPU 1")
	want(r, "exit of vCPU 1", r.exits[1].Kind, vcpu.KindKick)
}
