package pool

import (
	"errors"

	"ringo/storage/block"
)

var errInconsistent = errors.New("the storage pool takes no changes after an internal error; restart the node")

// commit makes all earlier writes and changes stable.
func (p *Pool) commit() error {
	if p.elastic != nil {
		return p.commitElastic(nil)
	}
	p.commits.Lock()
	defer p.commits.Unlock()
	return p.writeChanges()
}

// writeChanges is commit for a caller that holds p.commits.
func (p *Pool) writeChanges() error {
	if p.released.Load() {
		return errReleased
	}
	var freed pendingFree
	defer p.endCommit(&freed)
	c, number, err := p.takeChange(&freed)
	if err != nil {
		return err
	}
	whole := p.rewriteJournal
	p.rewriteJournal = whole || c.length() > 0 // until it is known to be written
	switch err = p.flushContent(); {
	case err != nil:
	case whole:
		err = p.restart(c)
	case c.length() > 0:
		err = p.journal.append(c)
	}
	if err != nil {
		return err
	}
	p.rewriteJournal = false
	p.stable.Store(number)
	for more := freed.size() > 0; more; {
		p.locked(func() { more = p.state.releaseSome(&freed) })
	}
	return nil
}

// flushContent precedes a write of the journal, so that it names nothing that a power cut could take
// back. An elastic pool has written its new extents with FUA, and flushes only for a change of a
// volume as a whole, such as a snapshot.
func (p *Pool) flushContent() error {
	if p.elastic != nil && !p.needsFlush {
		return nil
	}
	err := block.Sync(p.below)
	p.needsFlush = err != nil
	return err
}

// takeChange returns the changes that the journal lacks and the number of this commit, and adds to
// freed the extents that are free once they are written. If it returns the whole state,
// p.rewriteJournal is set.
func (p *Pool) takeChange(freed *pendingFree) (c change, number uint64, err error) {
	var n *pendingChanges
	var w *view
	take := func() {
		if p.state.inconsistent {
			err = errInconsistent
			return
		}
		n, number = p.pending, p.commitNumber
		p.pending = new(pendingChanges)
		p.commitNumber++
		freed.add(p.pendingFree)
		p.pendingFree = pendingFree{}
		if p.rewriteJournal = p.rewriteJournal || p.largest && p.version < versionPacked; p.rewriteJournal {
			w = p.state.openView(&p.mu)
			p.largest = p.state.hasLargest()
		}
		p.needsNewest = p.largest
		p.needsFlush, p.barrier = p.needsFlush || p.barrier, false
	}
	if p.locked(take); err == nil && w == nil {
		p.rewriteJournal = true // unless the pending changes, which are nowhere else now, can be encoded and fit
		if c = n.change(); p.journal.fits(c) {
			p.rewriteJournal = false
			return c, number, nil
		}
		p.locked(take)
	}
	if err != nil {
		return nil, 0, err
	}
	if p.elastic != nil {
		return newStream(w.packed), number, nil
	}
	if c = newStream(w.plain); c.length() > p.stateBlocks() && p.version >= versionSnapshots {
		c = newStream(w.packed)
	}
	return c, number, nil
}

// endCommit leaves the extents that could not be freed to the next commit.
func (p *Pool) endCommit(left *pendingFree) {
	p.locked(func() {
		p.state.closeView()
		p.pendingFree.add(*left)
		p.changed.Store(p.rewriteJournal || p.pending.count > 0 || p.pendingFree.size() > 0)
		p.startTrim()
	})
}

// maxPendingBlocks is how many blocks of changes wait for a flush.
const maxPendingBlocks = 16

// commitIfBacklogged writes the journal if a volume's user changes much and never flushes.
func (p *Pool) commitIfBacklogged() {
	p.mu.Lock()
	many := len(p.pending.blocks) >= maxPendingBlocks || p.pendingFree.size() >= maxPendingFree
	p.mu.Unlock()
	if many {
		_ = p.commit() // no caller was promised that anything is stable
	}
}

// allocExtent allocates a free extent. If there is none, it waits for a trim, commits pending
// frees, or evicts from the trash.
func (p *Pool) allocExtent() (uint32, error) {
	for {
		p.mu.Lock()
		e, ok := p.state.find()
		for !ok && p.trimmer.busy > 0 {
			p.trimmer.done.Wait()
			e, ok = p.state.find()
		}
		evictions := p.evictions
		p.mu.Unlock()
		if ok {
			return e, nil
		}
		if p.changed.Load() {
			if err := p.commit(); err != nil {
				return 0, err
			}
		}
		p.locked(func() { ok = p.free() > 0 || p.evictions != evictions || p.evictOldest(nil) })
		if !ok {
			return 0, block.ErrNoSpace
		}
	}
}

// free returns the number of unreferenced extents. The caller holds p.mu.
func (p *Pool) free() uint32 { return p.capacity() - p.state.all.used + p.trimmer.busy }

// freeExtents frees extents that were allocated and never mapped.
func (p *Pool) freeExtents(list []uint32) {
	p.locked(func() {
		for _, e := range list {
			p.state.release(e)
		}
	})
}

// locked calls f with p.mu held. If f panics, the state is undefined and is never written.
func (p *Pool) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	done := false
	defer func() { p.state.inconsistent = p.state.inconsistent || !done }()
	f()
	done = true
	p.state.updateCharge()
}

// record calls f to change the state and add its journal records. From then on a flush of v, which
// may be nil, needs a commit.
func (p *Pool) record(v *volume, f func(pending *pendingChanges)) {
	p.locked(func() {
		// Set before the change is visible, so that any later flush commits it.
		p.changed.Store(true)
		if v != nil {
			v.changed.Store(p.commitNumber)
		}
		f(p.pending)
	})
}

// recordVolume adds a journal record with a volume's name, size and flags. The caller holds p.mu.
func (p *Pool) recordVolume(v *volume) {
	v.changed.Store(p.commitNumber)
	p.largest = p.largest || p.state.isLargest(v)
	p.pending.volume(v)
	if p.elastic != nil {
		p.barrier, p.elastic.admitted = true, 0
	}
}

// unstable tells whether the journal lacks a change of a volume.
func (p *Pool) unstable(v *volume) bool { return v.changed.Load() > p.stable.Load() }
