package admission

import (
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"ringo/memory/budget"
)

// Runtime is the Go runtime of a program that is one node.
type Runtime interface {
	// Live is the heap that the last collection has left, with the goroutine stacks, and the
	// number of that collection.
	Live() (bytes, cycle uint64)
	// Collect collects the garbage, and returns its frames.
	Collect()
	// SetLimit makes the collector keep all of the runtime's memory below n, as far as it can.
	SetLimit(n uint64)
}

// GoRuntime is the Runtime of this program, whose collections it paces from now on for a node with that much
// memory. A limit from GOMEMLIMIT is never raised.
func GoRuntime(memory uint64) Runtime {
	p := newPacer(memory)
	go p.run(quietTime, nil)
	return goRuntime{p}
}

type goRuntime struct{ pacer *pacer }

func (goRuntime) Live() (bytes, cycle uint64) {
	m := readMetrics("/gc/heap/live:bytes", "/memory/classes/heap/stacks:bytes", "/gc/cycles/total:gc-cycles")
	return m[0] + m[1], m[2]
}

func (goRuntime) Collect() { debug.FreeOSMemory() }

func (r goRuntime) SetLimit(n uint64) { r.pacer.set(&r.pacer.limit, n) }

// ownHeap is the least that counts for what has no account: definitions, the log, the cluster's
// state, goroutine stacks. More of it counts in steps of this size, so that the free memory
// does not change with every collection.
const ownHeap = 16 << 20

// collectPause is the least time between two collections that refusals cause.
const collectPause = time.Second

// heapGauge counts the heap: what is charged, and what is measured beyond that.
type heapGauge struct {
	runtime   Runtime       // may be nil
	charged   atomic.Uint64 // by all owners
	uncharged atomic.Uint64 // at the last measurement, rounded up to ownHeap
	loans     budget.Loans  // of caches, which do not count

	mu        sync.Mutex // guards what follows
	cycle     uint64     // of the last measurement
	collected time.Time
}

// used returns the size of the heap, according to the last measurement.
func (g *heapGauge) used() uint64 { return g.charged.Load() + max(ownHeap, g.uncharged.Load()) }

// measure looks at the runtime.
func (g *heapGauge) measure() {
	if g.runtime == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	live, cycle := g.runtime.Live()
	if cycle == g.cycle {
		return // no collection since: what was given back meanwhile is still in it
	}
	g.cycle = cycle
	beyond := live - min(live, g.charged.Load()+g.loans.Total())
	g.uncharged.Store((beyond + ownHeap - 1) / ownHeap * ownHeap)
}

// collect measures after a collection, if the result can differ. It reports whether it did.
func (g *heapGauge) collect() bool {
	g.mu.Lock()
	due := g.uncharged.Load() > ownHeap && time.Since(g.collected) >= collectPause
	if due {
		g.collected = time.Now()
	}
	g.mu.Unlock()
	if due {
		g.runtime.Collect()
		g.measure()
	}
	return due
}
