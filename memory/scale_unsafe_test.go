package memory_test

import (
	"runtime"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/testkit/cputime"
)

// endlessFrames has any number of large frames, which have no bytes.
type endlessFrames struct {
	memory.FrameSource
	last memory.HPA
}

func (f *endlessFrames) Alloc(s memory.PageSize) (memory.HPA, error) {
	f.last += memory.HPA(s)
	return f.last, nil
}

func (f *endlessFrames) Free(memory.HPA, memory.PageSize)  {}
func (f *endlessFrames) Split(memory.HPA) bool             { return true }
func (f *endlessFrames) Pointer(memory.HPA) unsafe.Pointer { return nil }

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// touchedSpaces makes dynamic Spaces whose guests have touched all of their RAM, and returns the heap that they take.
func touchedSpaces(t testing.TB, host *memorytest.Arena, n int, size uint64) (spaces []*memory.Space, heap int64) {
	before := liveHeap()
	for range n {
		table, _ := newNPT(t, host)
		s, err := memory.NewDynamicSpace(memory.Backing{Frames: &endlessFrames{}, Records: host}, table, []memory.Slot{ram(0, size)})
		require.NoError(t, err)
		for g := memory.GPA(0); g < memory.GPA(size); g += 2 * mib {
			require.NoError(t, s.Fault(g, memory.Write))
		}
		spaces = append(spaces, s)
		t.Cleanup(func() {
			require.NoError(t, s.Close())
			require.NoError(t, table.Close())
		})
	}
	return spaces, liveHeap() - before
}

const heapPerGiB = 64 << 10

func TestRecordsAreNotOnTheHeap(t *testing.T) {
	_, heap := touchedSpaces(t, newArena(t, 8*mib), 1, 2*gib)
	require.Less(t, heap, int64(2*heapPerGiB))
}

// BenchmarkScaleHeap has 512 GiB of dynamic memory in 64 VMs.
func BenchmarkScaleHeap(b *testing.B) {
	const vms, size, collections = 64, 8, 10
	host := newArena(b, 1280*mib)
	spaces, heap := touchedSpaces(b, host, vms, size*gib)
	for b.Loop() {
		collecting := cputime.Of(func() {
			for range collections {
				runtime.GC()
			}
		})
		scanning := cputime.Of(func() {
			for _, s := range spaces {
				s.Reclaimer().Scan(false)
			}
		})
		b.ReportMetric(float64(heap)/(vms*size)/1024, "heap-KiB/GiB")
		b.ReportMetric(float64(host.InUse())/(vms*size)/1024, "frames-KiB/GiB")
		b.ReportMetric(collecting.Seconds()*1000/collections, "collection-CPU-ms")
		b.ReportMetric(scanning.Seconds()*1000, "scan-CPU-ms")
	}
	require.LessOrEqual(b, heap, int64(vms*size*heapPerGiB))
}
