package hvtest

import (
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

func nmi(r *rig, m mode) {
	r.start(m, func(a *asm.Asm) {
		mark(a, 1)
		mark(a, 2)
	})
	r.reached(1)
	r.must(r.cpus[0].Inject(vcpu.Event{Type: vcpu.EventNMI, Vector: x86.VectorNMI}), "Inject")
	r.reached(2)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 1)
}

// slowNMI starts a guest whose NMI handler counts and then makes marks 2 and 3
// before its IRET; outside of it are marks 1 and 4.
func slowNMI(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		mark(a, 1)
		mark(a, 4)
	})
	a := asm.New(asm.Bits64, scratch)
	a.Inc(asm.Abs(countBase + 4*x86.VectorNMI).Dword())
	mark(a, 2)
	mark(a, 3)
	a.Iret(64)
	p, err := a.Bytes()
	r.must(err, "assembling")
	r.write(scratch, p)
	r.gate(mode64, x86.VectorNMI, scratch)
}

// nmiTwo: of several NMIs that come before the vCPU sees any, one is served and one
// held meanwhile; of those that come during a handler, one is held.
func nmiTwo(r *rig) {
	slowNMI(r)
	r.reached(1)
	for range 3 {
		r.area().PostNMI()
	}
	r.reached(2)
	r.reached(3)
	r.reached(2) // the one that was held
	r.area().PostNMI()
	r.area().PostNMI()
	r.reached(3)
	r.reached(2)
	r.reached(3)
	r.reached(4)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 3)
}

// nmiKept: an NMI that waits for the end of another's handler is a request for whoever
// looks at the vCPU's state, after any exit, and is not lost.
func nmiKept(r *rig) {
	slowNMI(r)
	request := &r.area().Request
	r.reached(1)
	request.Or(vcpu.RequestNMI)
	r.reached(2)
	request.Or(vcpu.RequestNMI)
	r.reached(3) // taken from the requests
	for range 2 {
		want(r, "NMIBlocked", r.state().Interrupt.NMIBlocked, true)
		want(r, "requests", request.Load(), vcpu.RequestNMI)
		r.leave()
		r.next(vcpu.KindKick)
	}
	r.reached(2)
	r.reached(3)
	r.reached(4)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 2)
	want(r, "requests", request.Load(), 0)
}

// nmiLoaded: an NMI waits for the end of an interrupt shadow, and the owner of the
// vCPU ends it by GroupInterrupt, as who emulates an instruction does. The NMI is
// not lost.
func nmiLoaded(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Out(asm.Imm(markPort), asm.AL)
		mark(a, 2)
	})
	s := state(mode64)
	s.RIP, s.Interrupt = codeBase, x86.Interruptibility{MovSSShadow: true}
	r.must(r.cpus[0].Load(x86.GroupIP|x86.GroupInterrupt, s), "Load")
	r.area().Request.Or(vcpu.RequestNMI)
	r.next(vcpu.KindPIO)
	want(r, "NMIs taken in the shadow", r.count(x86.VectorNMI), 0)
	s.Interrupt = x86.Interruptibility{}
	r.must(r.cpus[0].Load(x86.GroupInterrupt, s), "Load")
	want(r, "requests", r.area().Request.Load(), vcpu.RequestNMI)
	r.reached(2)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 1)
}

// nmiOther: a vCPU gets an NMI while another one is stopped in its NMI handler, on
// the same CPU if there is one only.
func nmiOther(r *rig) {
	r.addCPU()
	r.startCPU(1, mode64, func(a *asm.Asm) {
		mark(a, 5)
		mark(a, 6)
	})
	slowNMI(r)
	r.reached(1)
	r.must(r.cpus[0].Inject(vcpu.Event{Type: vcpu.EventNMI, Vector: x86.VectorNMI}), "Inject")
	r.reached(2)
	want(r, "mark of vCPU 1", r.run(1).Data, 5)
	s := new(x86.State)
	r.must(r.cpus[1].Store(x86.GroupInterrupt, s), "Store")
	want(r, "NMIBlocked in vCPU 1", s.Interrupt.NMIBlocked, false)
	r.cpus[1].Area().Request.Or(vcpu.RequestNMI)
	for _, mark := range []uint64{2, 3, 6} {
		want(r, "mark of vCPU 1", r.run(1).Data, mark)
	}
	r.reached(3)
	r.reached(4)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 2)
}

// nmiBlocked: a second NMI waits for the IRET of the first one's handler.
func nmiBlocked(r *rig) {
	slowNMI(r)
	send := vcpu.Event{Type: vcpu.EventNMI, Vector: x86.VectorNMI}
	r.reached(1)
	r.must(r.cpus[0].Inject(send), "Inject")
	r.reached(2)
	s := new(x86.State)
	r.must(r.cpus[0].Store(x86.GroupInterrupt, s), "Store")
	want(r, "NMIBlocked in the handler", s.Interrupt.NMIBlocked, true)
	r.must(r.cpus[0].Inject(send), "Inject")
	r.reached(3)
	want(r, "NMIs taken inside the handler", r.count(x86.VectorNMI), 1)
	r.reached(2)
	r.reached(3)
	r.reached(4)
	want(r, "NMIs taken", r.count(x86.VectorNMI), 2)
}
