package group

import (
	"runtime"
	"sync/atomic"
	"time"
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
			if spins < flushSpins {
				runtime.Gosched()
			} else {
				time.Sleep(flushSleep)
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
