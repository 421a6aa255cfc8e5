package admission

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// quietTime is less than the two minutes after which the runtime collects although little was allocated.
const quietTime = 90 * time.Second

// The heap may grow to a share of the node's memory before it is collected, however little of it is live.
const (
	floorShare = 512
	maxFloor   = 256 << 20
)

// pacer decides when Go collects: by allocation alone, and seldom on a large node. Each collection stops the
// world twice, which delays every exit to Go and every I/O completion.
//
// The runtime's periodic collection ends only with GOGC=off. So on a quiet node a memory limit stands in for
// the heap goal, until the next collection.
type pacer struct {
	percent int    // GOGC as given
	given   uint64 // GOMEMLIMIT
	floor   uint64

	mu          sync.Mutex // guards the limits
	limit, goal uint64     // of admission; of a quiet node. MaxUint64 for none
}

func newPacer(memory uint64) *pacer {
	p := &pacer{
		percent: debug.SetGCPercent(100), given: uint64(debug.SetMemoryLimit(-1)), floor: min(memory/floorShare, maxFloor),
		limit: math.MaxUint64, goal: math.MaxUint64,
	}
	debug.SetGCPercent(p.percent)
	return p
}

// set changes p.limit or p.goal.
func (p *pacer) set(which *uint64, n uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*which = n
	debug.SetMemoryLimit(int64(min(p.limit, p.goal, p.given)))
}

// run paces until stop is closed.
func (p *pacer) run(quiet time.Duration, stop <-chan struct{}) {
	collected := make(chan struct{}, 1)
	for p.percent >= 0 {
		// An object with pointers is not allocated together with others.
		runtime.AddCleanup(new(*byte), func(c chan struct{}) { c <- struct{}{} }, collected)
		debug.SetGCPercent(p.percentFor(readMetrics("/gc/heap/live:bytes")[0]))
		p.set(&p.goal, math.MaxUint64)
		for timeout, done := time.After(quiet), false; !done; {
			select {
			case <-collected:
				done = true
			case <-timeout:
				p.set(&p.goal, limitForGoal())
				debug.SetGCPercent(-1)
			case <-stop:
				return
			}
		}
	}
}

// percentFor is the GOGC by which a heap grows to the floor. The runtime's own floor is 4 MiB for each 100.
func (p *pacer) percentFor(live uint64) int {
	const runtimeFloor = 4 << 20
	return max(p.percent, int(100*(p.floor-min(live, p.floor))/max(live, runtimeFloor)))
}

// limitForGoal is the memory limit that gives about the present heap goal, and that makes the runtime return no
// memory. It keeps 5 % below a limit.
func limitForGoal() uint64 {
	m := readMetrics("/memory/classes/total:bytes", "/memory/classes/heap/released:bytes", "/memory/classes/heap/free:bytes",
		"/memory/classes/heap/objects:bytes", "/gc/heap/goal:bytes")
	mapped := m[0] - m[1]
	free := m[2]
	objects := m[3]
	goal := m[4]
	limit := max(mapped, mapped-free-objects+goal)
	return limit + limit/16 + 1<<20
}

func readMetrics(names ...string) []uint64 {
	samples, values := make([]metrics.Sample, len(names)), make([]uint64, len(names))
	for i, name := range names {
		samples[i].Name = name
	}
	metrics.Read(samples)
	for i, s := range samples {
		values[i] = s.Value.Uint64()
	}
	return values
}
