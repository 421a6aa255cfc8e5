package watchdog

import (
	"context"
	"fmt"
	"time"

	"ringo/nucleus"
)

// Proof is how a node shows that it works.
type Proof struct {
	CPUs int
	// Ask has every CPU serve an interrupt, and Served counts those that one has served.
	Ask    func()
	Served func(cpu int) uint64
}

// Host is the proof of the machine that this program runs on.
func Host() Proof {
	return Proof{
		CPUs: nucleus.CPUs(), Ask: nucleus.AskCPUs,
		Served: func(cpu int) uint64 { return nucleus.StatsOf(cpu).Interrupts },
	}
}

// Guard feeds a watchdog that was started with the limit, each time that the node has
// proved that it works, until the context ends. It tells of CPUs that stand still. A Go scheduler
// that hangs stops this goroutine too.
func (w *Watchdog) Guard(ctx context.Context, limit time.Duration, p Proof, tell func(string)) {
	for ctx.Err() == nil {
		if p.awaitCPUs(ctx, limit, tell) {
			w.feed()
			time.Sleep(limit / 6)
		}
	}
}

// awaitCPUs returns true when every CPU has served an interrupt that came after the call.
func (p *Proof) awaitCPUs(ctx context.Context, limit time.Duration, tell func(string)) bool {
	before := make([]uint64, p.CPUs)
	for i := range before {
		before[i] = p.Served(i)
	}
	p.Ask()
	start, told := time.Now(), false
	for wait := time.Millisecond; ctx.Err() == nil; wait = min(2*wait, limit/6) {
		var standing []int
		for i, n := range before {
			if p.Served(i) == n {
				standing = append(standing, i)
			}
		}
		if len(standing) == 0 {
			if told {
				tell(fmt.Sprintf("all CPUs serve interrupts again, after %v", time.Since(start).Round(time.Second)))
			}
			return true
		}
		if !told && time.Since(start) > limit/3 {
			told = true
			tell(fmt.Sprintf("CPUs %v have served no interrupt for %v; if that lasts, the watchdog resets this machine", standing, (limit / 3).Round(time.Second)))
		}
		time.Sleep(wait)
		if wait == limit/6 {
			p.Ask() // one that got lost must not end the machine
		}
	}
	return false
}
