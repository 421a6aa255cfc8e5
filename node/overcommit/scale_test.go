package overcommit

import (
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/budget"
	"ringo/memory/memorytest"
	"ringo/testkit/cputime"
)

// stopwatch adds up the time of short calls, less its own. It leaves out those during which the thread
// has lost its CPU.
type stopwatch struct{ sum, calls atomic.Int64 }

func (s *stopwatch) since(began time.Time) {
	if d := time.Since(began); d < 200*time.Microsecond {
		s.sum.Add(int64(d))
		s.calls.Add(1)
	}
}

func (s *stopwatch) take() float64 {
	var empty stopwatch
	for range 10000 {
		empty.since(time.Now())
	}
	return float64(s.sum.Swap(0)) - float64(s.calls.Swap(0))*float64(empty.sum.Load())/float64(empty.calls.Load())
}

// timedFrames times the frame allocator's lock, the only node-wide one that a compressed page takes.
type timedFrames struct {
	*memorytest.Arena
	*stopwatch
}

func (f timedFrames) Alloc(s memory.PageSize) (memory.HPA, error) {
	began := time.Now()
	return f.AllocTimed(s, func() { f.since(began) })
}

func (f timedFrames) Free(h memory.HPA, s memory.PageSize) {
	defer f.since(time.Now())
	f.Arena.Free(h, s)
}

// nullStore takes no time, and forgets its pages.
type nullStore struct{ memory.Store }

func (nullStore) Put([]byte) (memory.Handle, error) { return 1, nil }
func (nullStore) Free(memory.Handle)                {}

const scaleNode, scaleVM, scaleTaken = 1024 * mibs, 384 * mibs, 48 * mibs

// reclaimOnce fills a VM with a program's pages, and times the reclaimer while a reservation takes a part
// of them. The results are for one page.
func (n *testNode) reclaimOnce(program []byte, workers int, store memory.Store, locks *stopwatch) (wall, cpu, locked float64) {
	n.workers = workers
	v := n.startWith(spec(scaleVM, 4*mibs), store)
	defer v.stop()
	for at := 0; at < scaleVM; at += len(program) {
		require.NoError(n.t, v.space.WriteAt(program[:min(len(program), scaleVM-at)], memory.GPA(at)))
	}
	sleepUntilStale()
	runtime.GC()
	locks.take()
	size, heap := uint64(n.pool.free()+scaleTaken), budget.Fixed(0)
	require.NoError(n.t, n.env.Memory.Reserve(size, 0, heap))
	defer n.env.Memory.Release(size, 0, heap)
	began := time.Now()
	used := cputime.Of(func() {
		for n.refresh(); n.pool.free() < 0; {
			time.Sleep(2 * time.Millisecond)
			if time.Since(began) > 30*time.Second {
				n.t.Fatalf("the reclaimer does not get enough: %+v", v.Status())
			}
		}
	})
	took, pages := time.Since(began), float64(v.space.Usage().Evicted/pageSize)
	return float64(took) / pages, float64(used) / pages, locks.take() / pages
}

// BenchmarkScaleReclaim compares two workers with one, which needs two quiet cores. The other figures do
// not: serial-% is all CPU time outside the store, an upper bound, since the workers also copy and commit
// at the same time.
func BenchmarkScaleReclaim(b *testing.B) {
	path, err := os.Executable()
	require.NoError(b, err)
	program, err := os.ReadFile(path)
	require.NoError(b, err)
	n := newNode(b, scaleNode, 0, scaleNode, 0)
	var locks stopwatch
	for b.Loop() {
		one := 1e9
		two := 1e9
		cpuOne := 1e9
		cpuTwo := 1e9
		serial := 1e9
		for range 3 {
			wall, cpu, _ := n.reclaimOnce(program, 1, nil, &locks)
			one, cpuOne = min(one, wall), min(cpuOne, cpu)
			wall, cpu, _ = n.reclaimOnce(program, 2, nil, &locks)
			two, cpuTwo = min(two, wall), min(cpuTwo, cpu)
			_, cpu, _ = n.reclaimOnce(program, 2, nullStore{}, &locks)
			serial = min(serial, cpu)
		}
		b.ReportMetric(pageSize/one, "one-GB/s")
		b.ReportMetric(pageSize/two, "two-GB/s")
		b.ReportMetric(one/two, "two/one")
		b.ReportMetric(cpuOne, "one-CPU-ns/page")
		b.ReportMetric(cpuTwo, "two-CPU-ns/page")
		b.ReportMetric(100*serial/cpuTwo, "serial-%")

		env := n.env
		env.Frames = timedFrames{n.arena, &locks}
		timed := &testNode{Manager: New(env), t: b, arena: n.arena}
		_, _, locked := timed.reclaimOnce(program, 1, nil, &locks)
		b.ReportMetric(locked, "node-lock-ns/page")
	}
}
