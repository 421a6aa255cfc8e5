package deterministic

import (
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
)

// EachSeed calls f for the seeds in order, on all processors, until it returns false.
func EachSeed(first, last uint64, f func(seed uint64) bool) {
	var taken atomic.Uint64
	var stop atomic.Bool
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for !stop.Load() {
				if seed := first + taken.Add(1) - 1; seed > last {
					return
				} else if !f(seed) {
					stop.Store(true)
				}
			}
		})
	}
	workers.Wait()
}

// Number returns the number in an environment variable, such as a seed. Any other text fails the test.
func Number(t interface{ Fatalf(string, ...any) }, variable string, otherwise uint64) uint64 {
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// Range returns the first and last seed, from the environment variables
// RINGO_FIRST_SEED and lastVariable. They default to 1 and otherwise. An empty
// range fails the test.
func Range(t interface{ Fatalf(string, ...any) }, lastVariable string, otherwise uint64) (first, last uint64) {
	first, last = Number(t, "RINGO_FIRST_SEED", 1), Number(t, lastVariable, otherwise)
	if last < first {
		t.Fatalf("%s is the last seed, and %d is below the first, %d", lastVariable, last, first)
	}
	return first, last
}
