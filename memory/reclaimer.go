package memory

import (
	"sync"
	"sync/atomic"

	"ringo/internal/oplock"
)

// Tier is a way to free memory.
type Tier uint8

// Every tier that evicts resident pages drops those that hold only zeros.
const (
	DropZeros          Tier = iota
	Compress                // into the Store
	SwapIncompressible      // resident pages that the Store has refused
	SwapCompressed          // from the Store to swap
	SwapResident
	numTiers
)

// evictBatch is how many pages a worker collects for one TLB flush.
const evictBatch = 512

// An eviction stops after this many incompressible pages, or pages that are not zero, for each of its
// workers: the node evicts from one VM at a time, and the others wait. The next one skips those pages.
const (
	maxIncompressible = 16 * entryCount
	maxNonzero        = 64 * entryCount
)

// Reclaimer ages and evicts the pages of a Space, and collapses them into large frames.
type Reclaimer struct {
	space   *Space
	tracker AccessTracker // the stage-2 table, if the Space is dynamic and the processor sets accessed bits

	collapseWanted chan struct{}

	mu       oplock.Mutex // held by Scan, Evict and a CollapsePass; guards what follows
	cursor   GPA          // where the next eviction begins
	scans    uint64
	held     bool
	pressure bool // at the last Scan
	// oldest is for each tier an age that none of its pages exceeds. It spares most evictions that would
	// find nothing their sweep, which takes 0.1 s for 512 GiB.
	oldest [numTiers]Age
}

// Hold(true) suspends Scan, Evict and CollapsePass until Hold(false). They flush the stage-2 table, which must not
// happen while its vCPUs are created or closed.
func (rc *Reclaimer) Hold(hold bool) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.held = hold
}

// Evict takes up to n pages of at least that age out of RAM, and returns how many it has taken. It uses
// up to Backing.Workers goroutines, one for each full batch. It does not wait for swap: those frames are
// freed when their write completes. Pages that are pinned or were just faulted in stay. The caller holds
// no lock that an exit needs.
func (rc *Reclaimer) Evict(to Tier, age Age, n int) (taken int) {
	s, b := rc.space, rc.space.pager.backing
	if b == nil || to >= SwapIncompressible && b.Swap == nil || to == Compress && b.Store == nil {
		return 0
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if s.pager.oldArrived.Swap(false) {
		rc.raiseOldest(MaxAge)
	}
	if rc.held || age > rc.oldest[to] {
		return 0
	}
	e := &eviction{space: s, to: to, age: age, sweep: s.sweepFrom(rc.cursor), cursor: rc.cursor, left: n, workers: 1}
	e.work()
	e.helpers.Wait()
	rc.cursor = e.cursor
	if e.swept {
		rc.oldest[to] = e.oldest
	}
	if to == Compress { // which passes its pages on to these
		for _, next := range []Tier{SwapIncompressible, SwapCompressed} {
			rc.oldest[next] = max(rc.oldest[next], e.oldest)
		}
	}
	return n - e.left
}

// raiseOldest allows for pages that are older by so much. mu is held.
func (rc *Reclaimer) raiseOldest(by Age) {
	for to, age := range rc.oldest {
		rc.oldest[to] = min(age+by, MaxAge)
	}
}

// eviction is one call of Evict. Its workers share nothing but the sweep and the count of pages.
type eviction struct {
	space   *Space
	to      Tier
	age     Age
	helpers sync.WaitGroup

	full                    atomic.Bool  // the Store or swap takes no more now
	incompressible, nonzero atomic.Int64 // pages that were looked at in vain

	mu      sync.Mutex // guards what follows; taken after a chunk's lock
	sweep   sweep
	cursor  GPA
	left    int // pages that are neither taken nor claimed by a worker
	workers int
	swept   bool // each chunk was given to a worker
	oldest  Age  // of the tier's pages that ended workers have seen
}

// work evicts batches until there is nothing more to do.
func (e *eviction) work() {
	w := evictors.Get().(*evictor)
	w.eviction, w.oldestSeen = e, 0
	for sl, c, base := e.next(); c != nil; sl, c, base = e.next() {
		w.pick(sl, c, base)
		if w.picked >= evictBatch {
			e.addWorker()
			w.finish()
		} else if w.picked > 0 && e.satisfied() {
			w.finish() // which may give some of them back
		}
	}
	w.finish()
	e.mu.Lock()
	e.oldest = max(e.oldest, w.oldestSeen)
	e.mu.Unlock()
	w.eviction = nil
	evictors.Put(w)
}

// next gives each chunk to one worker; nil when the eviction ends.
func (e *eviction) next() (sl *slot, c *chunk, base GPA) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if n := int64(e.workers); e.left <= 0 || e.full.Load() || e.incompressible.Load() >= n*maxIncompressible || e.nonzero.Load() >= n*maxNonzero {
		return nil, nil, 0
	}
	if sl, c, base = e.sweep.next(); c != nil {
		e.cursor = base + GPA(Page2M)
	}
	e.swept = c == nil
	return sl, c, base
}

func (e *eviction) addWorker() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.left > 0 && e.workers < e.space.pager.backing.Workers {
		e.workers++
		e.helpers.Go(e.work)
	}
}

// claim returns how many of n pages a worker may take. It gives back with unclaim those that it does not.
func (e *eviction) claim(n int) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	n = min(n, e.left)
	e.left -= n
	return n
}

func (e *eviction) unclaim(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.left += n
}

func (e *eviction) satisfied() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.left == 0
}
