package group

import (
	"math"
	"runtime"
	"sync/atomic"
	"time"

	"ringo/vcpu"
	"ringo/vcpu/loop"
)

// A flush waits by giving the processor away flushSpins times for each vCPU, and
// by sleeping then.
const (
	flushSpins = 200
	flushSleep = 20 * time.Microsecond
)

// flush returns when no CPU uses a translation older than the call. A vCPU
// takes the new generation over before its next entry, so only those inside
// have to be kicked.
func (g *Group[V]) flush() {
	generation := g.stage2.Generation()
	raiseTo(&g.area.Stage2Generation, generation)
	g.Each(func(v V) {
		if v.Behind(generation) {
			v.Kick()
		}
	})
	g.Each(func(v V) {
		for spins := 0; v.Behind(generation); spins++ {
			backOff(spins)
		}
	})
}

func backOff(spins int) {
	if spins < flushSpins {
		runtime.Gosched()
	} else {
		time.Sleep(flushSleep)
	}
}

// FlushTLBs implements vcpu.VM. A vCPU that is halted or preempted is not woken: it flushes before its
// next entry. One that is inside runs on another CPU, so the wait begins without yielding.
func (g *Group[V]) FlushTLBs(set uint64) {
	const inside, busySpins = math.MaxUint64, 500
	g.Each(func(v V) {
		if a := v.Area(); set>>a.ID&1 != 0 {
			a.Request.Or(vcpu.RequestFlush)
			if v.Behind(inside) {
				v.Kick()
			}
		}
	})
	g.Each(func(v V) {
		a := v.Area()
		for spins := 0; set>>a.ID&1 != 0 && a.Request.Load()&vcpu.RequestFlush != 0 && v.Behind(inside); spins++ {
			if spins < busySpins {
				loop.Pause()
			} else {
				backOff(spins - busySpins)
			}
		}
	})
}

// raiseTo sets a to v unless it is higher.
func raiseTo(a *atomic.Uint64, v uint64) {
	for old := a.Load(); old < v && !a.CompareAndSwap(old, v); {
		old = a.Load()
	}
}
