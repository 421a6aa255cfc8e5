package alloctest

import "testing"

// Watch limits the allocations in the rest of a function, such as a fuzz target:
//
//	defer alloctest.Watch(t, 1<<20+8*len(input))()
func Watch(t testing.TB, bound int) (check func()) {
	before := read("/gc/heap/allocs:bytes")
	return func() {
		t.Helper()
		if got := read("/gc/heap/allocs:bytes") - before; got > int64(bound)+Slack {
			t.Errorf("allocated %d KiB; the bound is %d KiB", got>>10, bound>>10)
		}
	}
}
