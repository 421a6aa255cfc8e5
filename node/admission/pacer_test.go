package admission

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var garbage []byte

// pace runs a pacer for this program until the test ends.
func pace(t *testing.T, memory uint64, quiet time.Duration) *pacer {
	percent, limit := debug.SetGCPercent(100), debug.SetMemoryLimit(math.MaxInt64)
	p, stop, stopped := newPacer(memory), make(chan struct{}), make(chan struct{})
	go func() {
		p.run(quiet, stop)
		close(stopped)
	}()
	t.Cleanup(func() {
		close(stop)
		<-stopped
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	})
	return p
}

func gogc() int64 { return int64(readMetrics("/gc/gogc:percent")[0]) }

// collectsWithin allocates garbage until a collection has ended, and at most some bytes.
func collectsWithin(bytes int) bool {
	cycles := func() uint64 { return readMetrics("/gc/cycles/total:gc-cycles")[0] }
	for before := cycles(); bytes > 0; bytes -= 1 << 16 {
		garbage = make([]byte, 1<<16)
		if cycles() > before {
			return true
		}
	}
	return false
}

func TestQuietNodeCollectsByAllocationAlone(t *testing.T) {
	p := pace(t, 1<<30, 50*time.Millisecond)
	p.set(&p.limit, 1<<40)
	for range 2 {
		var goal int64
		require.Eventually(t, func() bool {
			goal = debug.SetMemoryLimit(-1)
			return gogc() == -1 && goal < 1<<30
		}, time.Minute, time.Millisecond, "the periodic collection is off")
		require.True(t, collectsWithin(2<<30), "the heap does not grow to the limit of admission")
	}
}

func TestCollectionEndsTheQuietTime(t *testing.T) {
	p := pace(t, 1<<30, time.Hour)
	p.set(&p.limit, 1<<40)
	p.set(&p.goal, 1<<30)
	debug.SetGCPercent(-1)
	require.Eventually(t, func() bool {
		runtime.GC()
		return gogc() == 100 && debug.SetMemoryLimit(-1) == 1<<40
	}, time.Minute, time.Millisecond)
}

func TestLargeNodeCollectsSeldom(t *testing.T) {
	pace(t, 64<<30, time.Hour)
	require.Eventually(t, func() bool {
		runtime.GC()
		return readMetrics("/gc/heap/goal:bytes")[0] >= 100<<20
	}, time.Minute, time.Millisecond)
	require.False(t, collectsWithin(32<<20))

	p := pacer{percent: 100, floor: maxFloor}
	require.Equal(t, 700, p.percentFor(32<<20))
	require.Equal(t, 100, p.percentFor(1<<30))
}
