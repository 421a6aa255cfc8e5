package pool

import (
	"errors"
	"sync/atomic"

	"ringo/internal/oplock"
	"ringo/storage/block"
)

var errInconsistent = errors.New("the storage pool takes no changes after an internal error; restart the node")

// committer writes the pending changes to the journal.
type committer struct {
	*device
	meta    *metadata
	trimmer *trimmer
	grower  *grower
	merger  *merger
	stable  atomic.Uint64 // the number of the last commit that was written
	group   commitGroup

	mu             oplock.Mutex // held during a commit; protects the fields below
	journal        journal
	rewriteJournal bool     // the journal's end is unknown: begin a new one
	needsNewest    bool     // metadata.largest, as of the commit under way
	needsPartial   bool     // the commit under way has partial extents
	rewrite        *rewrite // in the background
	rewriteFailed  bool
	backgroundFrom uint32 // backgroundBlocks, but for tests
}

// commit makes all earlier writes and changes stable, and frees what they have given up.
func (cm *committer) commit() error {
	if cm.elastic != nil {
		return cm.commitElastic(nil)
	}
	cm.mu.Lock()
	defer cm.mu.Unlock()
	return cm.writeChanges()
}

// writeChanges commits the pending changes. The caller holds committer.mu.
func (cm *committer) writeChanges() error {
	if cm.released.Load() {
		return errReleased
	}
	var freed pendingFree
	defer cm.endCommit(&freed)
	c, due, number, err := cm.takeChange(&freed)
	if err != nil {
		return err
	}
	whole := cm.rewriteJournal
	cm.rewriteJournal = whole || c.length() > 0 // until it is known to be written
	// The flush comes first, so that the journal names nothing that a power cut could take back.
	err = block.Sync(cm.below)
	if err == nil && cm.needsPartial && !cm.partial {
		err = cm.setFormat(cm.version, true)
	}
	switch {
	case err != nil:
	case whole:
		err = cm.restart(c)
	case c.length() > 0:
		err = cm.journal.append(c)
	}
	if err != nil {
		return err
	}
	cm.rewriteJournal, cm.rewriteFailed = false, cm.rewriteFailed && !whole
	cm.stable.Store(number)
	cm.followRewrite(c)
	if due != nil {
		cm.startRewrite(due)
	}
	for more := freed.size() > 0; more; {
		cm.meta.locked(func() { more = cm.meta.state.releaseSome(&freed) })
	}
	cm.meta.locked(cm.merger.start)
	return nil
}

// takeChange returns the changes that the journal lacks and the number of this commit, and adds to
// freed the extents that are free once they are written. If it returns the whole state,
// rewriteJournal is set. due is the state after the changes, if it is time for a rewrite.
func (cm *committer) takeChange(freed *pendingFree) (c change, due *view, number uint64, err error) {
	var n *pendingChanges
	var w *view
	take := func() {
		if cm.meta.state.inconsistent {
			err = errInconsistent
			return
		}
		n, number = cm.meta.pending, cm.meta.commitNumber
		cm.meta.pending = newPendingChanges()
		cm.meta.commitNumber++
		freed.add(cm.meta.pendingFree)
		cm.meta.pendingFree = pendingFree{}
		cm.rewriteJournal = cm.rewriteJournal || cm.journal.otherCounts || cm.meta.largest && cm.version < versionPacked
		if cm.rewriteJournal && cm.rewrite == nil {
			cm.meta.state.closeView()
			w = cm.meta.state.openView(&cm.meta.mu)
			cm.meta.largest = cm.meta.state.hasLargest()
		} else if !cm.rewriteJournal && cm.rewriteIsDue() {
			due = cm.meta.state.openView(&cm.meta.mu)
		}
		cm.needsNewest, cm.needsPartial = cm.meta.largest, w == nil && n.partials || w != nil && w.partials != nil
	}
	cm.meta.locked(take)
	if err == nil && w == nil {
		appends := !cm.rewriteJournal
		cm.rewriteJournal = true // unless the pending changes, which are nowhere else now, can be encoded and fit
		if c = n.change(); !appends || !cm.journal.fits(c) {
			cm.endRewrite(appends)
		}
		if appends && !cm.journal.otherCounts && cm.journal.fits(c) {
			cm.rewriteJournal = false
			return c, due, number, nil
		}
		cm.meta.locked(take)
	}
	if err != nil {
		return nil, nil, 0, err
	}
	return cm.stateEncoder(w)(), nil, number, nil
}

// stateEncoder returns a function that encodes a view, and needs no lock.
func (cm *committer) stateEncoder(w *view) func() change {
	most, mayPack := cm.stateBlocks(), cm.version >= versionSnapshots || w.partials != nil
	return func() change {
		if blocks := w.plainBlocks(); cm.elastic == nil && (blocks <= most || !mayPack) {
			return &stream{encode: w.plain, blocks: blocks}
		}
		return newStream(w.packed)
	}
}

// endCommit leaves the extents that could not be freed to the next commit.
func (cm *committer) endCommit(left *pendingFree) {
	cm.meta.locked(func() {
		if cm.rewrite == nil {
			cm.meta.state.closeView()
		}
		cm.meta.pendingFree.add(*left)
		cm.meta.changed.Store(cm.rewriteJournal || cm.meta.pending.count > 0 || cm.meta.pendingFree.size() > 0)
		cm.trimmer.start()
	})
}

// maxPendingBlocks is how many blocks of changes wait for a flush.
const maxPendingBlocks = 16

// commitIfBacklogged writes the journal if a volume's user changes much and never flushes.
func (cm *committer) commitIfBacklogged() {
	cm.meta.mu.Lock()
	many := len(cm.meta.pending.blocks) >= maxPendingBlocks || cm.meta.pendingFree.size() >= maxPendingFree
	cm.meta.mu.Unlock()
	if many {
		_ = cm.commit() // no caller was promised that anything is stable
	}
}

// unstable reports whether the journal lacks a change of a volume. A thick one has no partial extents.
func (cm *committer) unstable(d *Disk) bool {
	stable := cm.stable.Load()
	return d.volume.changed.Load() > stable || cm.meta.merged.Load() > stable && !d.thick.Load()
}
