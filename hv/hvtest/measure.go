package hvtest

import (
	"slices"
	"time"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

// A cost is the median of costBatches batches of costExits exits.
const costBatches, costExits = 9, 500

// ExitCost is the time from a guest's instruction to its next one.
type ExitCost struct {
	Name  string
	Ticks uint64 // of the TSC
}

// ExitCosts measures an exit that the run loop serves, and one that returns to Go.
func ExitCosts(b vcpu.Backend, env Env) (all []ExitCost, err error) {
	for _, exit := range []struct {
		name string
		code func(*asm.Asm)
	}{
		{"CPUID", func(a *asm.Asm) {
			a.Xor(asm.EAX, asm.EAX)
			a.Cpuid()
		}},
		{"port", func(a *asm.Asm) { a.Out(asm.Imm(markPort+1), asm.AL) }},
	} {
		c := Case{run: func(r *rig) { all = append(all, ExitCost{exit.name, r.cost(exit.code)}) }}
		if err := c.Try(b, env); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (r *rig) cost(exit func(*asm.Asm)) uint64 {
	r.start(mode64, func(a *asm.Asm) {
		a.Label("batch")
		a.Mov(asm.ESI, asm.Imm(costExits))
		a.Label("next")
		exit(a)
		a.Dec(asm.ESI)
		a.Jcc(asm.NZ, "next")
		mark(a, 1)
		a.Jmp("batch")
	})
	r.area().CPUID[0], r.area().NumCPUID = vcpu.CPUIDEntry{}, 1
	var ticks [costBatches]uint64
	for i := range ticks {
		began := r.env.TSC()
		r.runBatch()
		ticks[i] = (r.env.TSC() - began) / costExits
		want(r, "exits left in the batch", r.area().GPR[x86.RSI], 0)
	}
	slices.Sort(ticks[:])
	return ticks[costBatches/2]
}

// runBatch serves exits up to the next mark. Unlike run, it sets no timer for each.
func (r *rig) runBatch() {
	v, e := r.cpus[0], r.exits[0]
	defer r.limit(v).Stop()
	for {
		r.must(v.Run(e), "Run")
		switch {
		case e.Kind != vcpu.KindPIO:
			r.t.Fatalf("exit %v (%s) at RIP %#x", e.Kind, vcpu.NameOf(v, e), r.area().RIP)
		case e.Port == markPort:
			return
		}
	}
}

// TimerLatency measures how late a halted guest runs after its APIC timer has expired.
func TimerLatency(b vcpu.Backend, env Env) (late time.Duration, err error) {
	c := Case{run: func(r *rig) {
		late = time.Duration(float64(timer(r)) / float64(env.TSCHz) * float64(time.Second))
	}}
	err = c.Try(b, env)
	return late, err
}
