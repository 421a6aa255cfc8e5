package alloctest

import (
	"runtime"
	"runtime/metrics"
	"testing"
)

// Allocated returns the bytes that are allocated while f runs. It is cheap enough for a fuzz
// target. The runtime counts small objects a span at a time, so allow for Slack.
func Allocated(f func()) int64 {
	before := read("/gc/heap/allocs:bytes")
	f()
	return read("/gc/heap/allocs:bytes") - before
}

// Slack covers the error of Allocated, and what the test's other goroutines allocate.
const Slack = 2 << 20

// Within fails the test if f allocates more than bound bytes, plus Slack.
func Within(t testing.TB, bound int64, f func()) {
	t.Helper()
	if got := Allocated(f); got > bound+Slack {
		t.Errorf("allocated %d KiB; the bound is %d KiB", got>>10, bound>>10)
	}
}

// Live returns the bytes of the heap that remain after a garbage collection.
func Live() int64 {
	runtime.GC()
	runtime.GC() // empties sync.Pool's victim cache
	return read("/gc/heap/live:bytes")
}

func read(metric string) int64 {
	sample := []metrics.Sample{{Name: metric}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
