package hvtest

import (
	"time"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86/asm"
)

// Interrupts is a series of a device's interrupts from another CPU.
type Interrupts struct {
	Count int
	Gap   time.Duration
	Halts bool // the guest halts between them, instead of computing
}

// Measure returns the exits that the host's interrupts have caused, and the ticks of halt polling.
func (i Interrupts) Measure(b vcpu.Backend, env Env) (exits, polled uint64, err error) {
	c := Case{run: func(r *rig) {
		i.run(r)
		exits, polled = r.area().Exits[vcpu.KindExtInt], r.cpus[0].HaltPollTicks()
	}}
	err = c.Try(b, env)
	return exits, polled, err
}

func (i Interrupts) run(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		count := asm.Abs(countBase + 4*vector).Dword()
		a.Label("again")
		a.Sti()
		if i.Halts {
			a.Hlt()
		}
		a.Cmp(asm.EDI, count)
		a.Jcc(asm.E, "again")
		if i.Halts {
			a.Cli()
		}
		a.Mov(asm.EDI, count)
		r.put(a, vcpu.APICEOI, 0)
		a.Jmp("again")
	})
	r.enableAPIC()
	ended := r.background(0)
	time.Sleep(5 * time.Millisecond)
	gap, taken := uint64(i.Gap.Seconds()*float64(r.env.TSCHz)), uint32(0)
	for n, next := 0, r.env.TSC(); n < i.Count; {
		if r.env.TSC() >= next {
			n, next, taken = n+1, next+gap, r.count(vector)
			apic.SetIRR(r.area(), vector, false)
			r.cpus[0].Notify()
		}
	}
	time.Sleep(time.Millisecond)
	want(r, "exits to Go", len(ended), 0)
	if r.count(vector) == taken {
		r.t.Fatalf("the last interrupt was lost, after %d", taken)
	}
}
