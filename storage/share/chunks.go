package share

import (
	"cmp"
	"sync"
	"sync/atomic"
)

// parallelChunks is how many requests of one read or write are in flight.
const parallelChunks = 8

// InChunks splits n bytes into chunks, and calls f for several of them at a time. It stops after the first error.
func InChunks(n, chunk int, f func(from, to int) error) error {
	if n <= chunk {
		return f(0, n)
	}
	var next atomic.Int64
	var workers sync.WaitGroup
	errs := make([]error, min(parallelChunks, (n+chunk-1)/chunk))
	for i := range errs {
		workers.Go(func() {
			for errs[i] == nil {
				to := int(next.Add(int64(chunk)))
				if to-chunk >= n {
					return
				}
				errs[i] = f(to-chunk, min(to, n))
			}
			next.Store(int64(n))
		})
	}
	workers.Wait()
	return cmp.Or(errs...)
}
