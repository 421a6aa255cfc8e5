package pool

import (
	"errors"
	"sync"

	"ringo/internal/oplock"
	"ringo/storage/block"
)

// allocators are the requests that may hold extents which no map names yet.
//
// Such an extent may be the copy of one that the trash shares. Once the trash is evicted, the
// copy is needless or frees its original, so a request can find no free extent although the pool
// has room for it.
type allocators struct {
	entry   oplock.Mutex // held throughout by a request that runs alone
	mu      sync.Mutex   // protects running
	none    sync.Cond    // running is 0
	running int
}

// run calls a function that takes extents. If it finds none, it is called once more, alone.
func (a *allocators) run(f func() error) error {
	a.entry.Lock()
	a.add(1)
	a.entry.Unlock()
	err := func() error {
		defer a.add(-1)
		return f()
	}()
	if !errors.Is(err, block.ErrNoSpace) {
		return err
	}
	a.entry.Lock()
	defer a.entry.Unlock()
	a.mu.Lock()
	a.none.L = &a.mu
	for a.running > 0 {
		a.none.Wait()
	}
	a.mu.Unlock()
	return f()
}

func (a *allocators) add(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running += n; a.running == 0 {
		a.none.Signal()
	}
}
