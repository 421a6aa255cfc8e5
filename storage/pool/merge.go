package pool

import (
	"errors"
	"fmt"
	"math/bits"
	"sync"
	"time"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/layer"
)

// merger joins a partial extent with its parent once no volume keeps the parent, so that one of the two can be freed.
// It copies the extent with fewer granules into the other (mergedown.go). It runs in the background, one extent at a
// time, and also on demand when an allocation finds the pool full.
type merger struct {
	*device
	meta    *metadata
	commits *committer
	grower  *grower
	buffers copyBuffers

	mu      oplock.Mutex // held during a merge; protects indexed
	indexed bool
	// filling has the extents of the pool whose missing granules are being written.
	filling layer.RangeLock

	// Under metadata.mu.
	passing bool   // a pass over the table has begun
	cursor  uint32 // its next extent
	running bool
	stopped bool
	done    sync.Cond // running has ended

	failure  error // the last one, until a pass has none
	failedAt time.Time
	skipped  bool // the last pass has left out an extent after a failure
}

const (
	// mergeRetry is the least time after a failure until the background tries that extent again.
	mergeRetry = time.Minute
	// maxMergeFailures is how many merges may fail before a request gives up looking for space.
	maxMergeFailures = 16
)

// MergeError says why the space of a deleted snapshot could not be freed, until it is.
func (p *Pool) MergeError() error {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	return p.merger.failure
}

// Merging reports whether partial extents are being merged in the background.
func (p *Pool) Merging() bool {
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	return p.merger.running
}

// start begins the work in the background, if there is any. The caller holds metadata.mu.
func (mg *merger) start() {
	if time.Since(mg.failedAt) >= mergeRetry {
		mg.retry()
	}
	if (mg.passing || mg.meta.state.partials.unmerged) && !mg.running && !mg.stopped {
		mg.running = true
		go mg.run()
	}
}

// retry asks for another pass if the last one has left out an extent. The caller holds metadata.mu.
func (mg *merger) retry() {
	if mg.skipped {
		mg.meta.state.partials.unmerged = true
	}
}

// run ends at an error, or when an elastic pool is frozen. The next commit or Thaw starts it again.
func (mg *merger) run() {
	for err := error(nil); ; {
		mg.meta.mu.Lock()
		more := err == nil || err == ErrFrozen && mg.elastic.flow.mode.Load() == running // thawed meanwhile
		if mg.stopped || !more || !mg.passing && !mg.meta.state.partials.unmerged {
			mg.running = false
			mg.done.Broadcast()
			mg.meta.mu.Unlock()
			return
		}
		mg.meta.mu.Unlock()
		if err = contain(mg.step); errors.Is(err, errPanic) {
			mg.fail(err)
		}
	}
}

// ErrFrozen says that work in the background has stopped, because the pool is frozen.
var ErrFrozen = errors.New("the storage pool is frozen")

func (mg *merger) fail(err error) {
	mg.meta.locked(func() {
		mg.failure, mg.failedAt, mg.skipped = fmt.Errorf("freeing the space of a deleted snapshot: %w", err), time.Now(), true
	})
}

func (mg *merger) step() error {
	if e := mg.elastic; e != nil {
		if !e.flow.tryEnter() {
			return ErrFrozen
		}
		defer e.flow.leave()
	}
	merged, err := mg.mergeNext()
	if merged {
		mg.commits.commitIfBacklogged()
	} else if mg.meta.merged.Load() > mg.commits.stable.Load() {
		return mg.commits.commit()
	}
	return err
}

// stop ends the work in the background for good.
func (mg *merger) stop() {
	mg.meta.mu.Lock()
	defer mg.meta.mu.Unlock()
	for mg.stopped = true; mg.running; {
		mg.done.Wait()
	}
}

// mergeForSpace merges an extent for a request that finds the pool full. It skips extents with medium errors, and
// retries extents whose merge has failed before.
func (mg *merger) mergeForSpace() (bool, error) {
	retried := false
	for failures := 0; failures < maxMergeFailures; {
		switch merged, err := mg.mergeNext(); {
		case errors.Is(err, block.ErrMedium):
			failures++
		case merged || retried:
			return merged, err
		default:
			retried = true
			mg.meta.locked(mg.retry)
		}
	}
	return false, nil
}

// mergeNext merges one extent with the parents that nobody keeps, and reports whether there was one. The
// next commit frees them.
func (mg *merger) mergeNext() (bool, error) {
	mg.mu.Lock()
	defer mg.mu.Unlock()
	s := mg.meta.state
	needed := func(e uint32, x partial) bool { return hasExtent(x.parent) && !s.kept.has(x.parent-1) && s.kept.has(e) }
	for more := true; more; {
		var extent uint32
		var found bool
		mg.meta.locked(func() { extent, found, more = mg.scan(needed) })
		if found {
			extent = mg.mergeAllDown(extent, needed)
			err := mg.merge(extent, needed)
			if err != nil {
				mg.fail(err)
			}
			return true, err
		}
	}
	return false, nil
}

// mergeAllDown repeats mergeDown along a chain of parents while needed says so and the merge succeeds. It returns the
// extent that remains.
func (mg *merger) mergeAllDown(extent uint32, needed func(uint32, partial) bool) uint32 {
	for {
		var wanted bool
		mg.meta.locked(func() { wanted = needed(extent, mg.meta.state.partials.get(extent)) })
		if !wanted {
			return extent
		}
		parent, ok := mg.mergeDown(extent)
		if !ok {
			return extent
		}
		extent = parent
	}
}

// scan goes on with the pass, to the end of a page at most. The caller holds metadata.mu.
func (mg *merger) scan(needed func(uint32, partial) bool) (extent uint32, found, more bool) {
	t := &mg.meta.state.partials
	if !mg.passing && t.unmerged {
		mg.passing = true
		mg.cursor = 0
		mg.skipped = false
		t.unmerged = false
	}
	if !mg.passing || int(mg.cursor/partialsPerPage) >= len(t.pages()) {
		mg.passing = false
		if !mg.skipped {
			mg.failure = nil
		}
		return 0, false, t.unmerged
	}
	page, end := t.page(mg.cursor), (mg.cursor/partialsPerPage+1)*partialsPerPage
	for e := mg.cursor; page != nil && e < end; e++ {
		if needed(e, page.at(e%partialsPerPage)) {
			mg.cursor = e + 1
			return e, true, true
		}
	}
	mg.cursor = end
	return 0, false, true
}

// complete makes an extent whole, in a pool without a base.
func (mg *merger) complete(extent uint32) error {
	if mg.meta.state.partials.get(extent).missing == 0 {
		return nil
	}
	mg.mu.Lock()
	defer mg.mu.Unlock()
	return mg.merge(extent, func(uint32, partial) bool { return true })
}

// meetLimit completes extents until the journal has room for the rest.
func (mg *merger) meetLimit() (err error) {
	t := &mg.meta.state.partials
	for i := 0; i < len(t.pages()) && err == nil; i++ {
		t.pages()[i].Load().each(i, func(e uint32, _ partial) {
			var over bool
			mg.meta.locked(func() { over = t.count+t.reserved > t.limit })
			if over && err == nil {
				err = mg.complete(e)
			}
		})
	}
	return err
}

// merge takes an extent's parents into it, one after the other, while that is needed. The caller holds
// merger.mu.
func (mg *merger) merge(extent uint32, needed func(uint32, partial) bool) error {
	m, s := mg.meta, mg.meta.state
	defer mg.filling.Release(mg.filling.Acquire(uint64(extent), uint64(extent), nil))
	for {
		var x, next partial
		var wanted bool
		m.locked(func() {
			x = s.partials.get(extent)
			if wanted = x.missing != 0 && needed(extent, x); !wanted {
				return
			}
			s.all.add(extent) // its volume may give it up meanwhile
			if hasExtent(x.parent) {
				next = s.partials.get(x.parent - 1)
				next.missing &= x.missing
			}
		})
		if !wanted {
			return nil
		}
		err := mg.fill(extent, x.parent, x.missing&^next.missing)
		var gone pendingFree
		m.record(nil, func(*pendingChanges) {
			if err == nil {
				m.merged.Store(m.commitNumber)
				m.changePartial(extent, next, &gone)
			}
			s.unrefer(extent)
		})
		if err != nil {
			return err
		}
		mg.awaitRequests()
		m.record(nil, func(*pendingChanges) {
			m.merged.Store(m.commitNumber)
			m.pendingFree.add(gone)
		})
	}
}

// fill copies granules to an extent from another slot, or zeroes them.
func (mg *merger) fill(extent, parent uint32, mask uint64) (err error) {
	for mask != 0 && err == nil {
		first := bits.TrailingZeros64(mask)
		at, n := uint64(first)*mg.granule(), uint64(bits.TrailingZeros64(^(mask>>first)))*mg.granule()
		mask &^= mg.granuleMask(at, n)
		if !hasExtent(parent) {
			err = layer.Clear(mg.below, mg.at(extent)+at, n)
			continue
		}
		err = mg.copyRange(mg.buffers, mg.at(extent)+at, n, func(buf []byte, done uint64) error {
			return block.ReadAt(mg.below, buf, mg.at(parent-1)+at+done)
		})
	}
	return err
}
