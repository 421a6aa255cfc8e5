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
	stable  atomic.Uint64 // the number of the last commit that was written

	mu             oplock.Mutex // held during a commit; protects the fields below
	journal        journal
	rewriteJournal bool // the journal's end is unknown: begin a new one
	needsNewest    bool // metadata.largest, as of the commit under way
	needsFlush     bool // metadata.barrier, likewise
}

// commit makes all earlier writes and changes stable.
func (cm *committer) commit() error {
	if cm.elastic != nil {
		return cm.commitElastic(nil)
	}
	cm.mu.Lock()
	defer cm.mu.Unlock()
	return cm.writeChanges()
}

// writeChanges is commit for a caller that holds committer.mu.
func (cm *committer) writeChanges() error {
	if cm.released.Load() {
		return errReleased
	}
	var freed pendingFree
	defer cm.endCommit(&freed)
	c, number, err := cm.takeChange(&freed)
	if err != nil {
		return err
	}
	whole := cm.rewriteJournal
	cm.rewriteJournal = whole || c.length() > 0 // until it is known to be written
	switch err = cm.flushContent(); {
	case err != nil:
	case whole:
		err = cm.restart(c)
	case c.length() > 0:
		err = cm.journal.append(c)
	}
	if err != nil {
		return err
	}
	cm.rewriteJournal = false
	cm.stable.Store(number)
	for more := freed.size() > 0; more; {
		cm.meta.locked(func() { more = cm.meta.state.releaseSome(&freed) })
	}
	return nil
}

// flushContent precedes a write of the journal, so that it names nothing that a power cut could take
// back. An elastic pool has written its new extents with FUA, and flushes only for a change of a
// volume as a whole, such as a snapshot.
func (cm *committer) flushContent() error {
	if cm.elastic != nil && !cm.needsFlush {
		return nil
	}
	err := block.Sync(cm.below)
	cm.needsFlush = err != nil
	return err
}

// takeChange returns the changes that the journal lacks and the number of this commit, and adds to
// freed the extents that are free once they are written. If it returns the whole state,
// rewriteJournal is set.
func (cm *committer) takeChange(freed *pendingFree) (c change, number uint64, err error) {
	var n *pendingChanges
	var w *view
	take := func() {
		if cm.meta.state.inconsistent {
			err = errInconsistent
			return
		}
		n, number = cm.meta.pending, cm.meta.commitNumber
		cm.meta.pending = new(pendingChanges)
		cm.meta.commitNumber++
		freed.add(cm.meta.pendingFree)
		cm.meta.pendingFree = pendingFree{}
		if cm.rewriteJournal = cm.rewriteJournal || cm.meta.largest && cm.version < versionPacked; cm.rewriteJournal {
			w = cm.meta.state.openView(&cm.meta.mu)
			cm.meta.largest = cm.meta.state.hasLargest()
		}
		cm.needsNewest = cm.meta.largest
		cm.needsFlush, cm.meta.barrier = cm.needsFlush || cm.meta.barrier, false
	}
	if cm.meta.locked(take); err == nil && w == nil {
		cm.rewriteJournal = true // unless the pending changes, which are nowhere else now, can be encoded and fit
		if c = n.change(); cm.journal.fits(c) {
			cm.rewriteJournal = false
			return c, number, nil
		}
		cm.meta.locked(take)
	}
	if err != nil {
		return nil, 0, err
	}
	if cm.elastic != nil {
		return newStream(w.packed), number, nil
	}
	if c = newStream(w.plain); c.length() > cm.stateBlocks() && cm.version >= versionSnapshots {
		c = newStream(w.packed)
	}
	return c, number, nil
}

// endCommit leaves the extents that could not be freed to the next commit.
func (cm *committer) endCommit(left *pendingFree) {
	cm.meta.locked(func() {
		cm.meta.state.closeView()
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

// unstable reports whether the journal lacks a change of a volume.
func (cm *committer) unstable(v *volume) bool { return v.changed.Load() > cm.stable.Load() }
