package pool

import (
	"errors"

	"ringo/storage/block"
)

// A large state is written to the other area in the background, before this one is full, so that no
// flush waits for it. Commits go on meanwhile, and their records follow the state as one more change.
// The area's first block is written last: until then the area does not count.

const (
	// backgroundBlocks is the smallest state for which that is done.
	backgroundBlocks = 256
	// maxTailBlocks limits the memory for the changes meanwhile. A larger change ends the rewrite.
	maxTailBlocks = 1024
)

// rewrite is one such rewrite. The state's view stays open until it ends.
type rewrite struct {
	tail    records // under committer.mu
	maxTail int     // maxTailBlocks, but for tests

	written chan struct{} // closed when the fields below are set
	next    journal
	packed  bool
	err     error
}

// rewriteIsDue reports whether changes have taken three quarters of the room after the state.
func (cm *committer) rewriteIsDue() bool {
	j := &cm.journal
	return cm.elastic == nil && cm.rewrite == nil && !cm.rewriteFailed && j.base >= cm.backgroundFrom &&
		j.next-j.base > (j.layout.area-j.base)/4*3
}

// startRewrite begins with a view of what has just been committed.
func (cm *committer) startRewrite(w *view) {
	rw := &rewrite{maxTail: maxTailBlocks, written: make(chan struct{}), next: cm.journal.other()}
	rw.next.holdsFirst = true
	cm.rewrite = rw
	encode := cm.stateEncoder(w)
	go func() {
		rw.err = contain(func() error {
			state := encode()
			rw.packed = state.isPacked()
			return rw.next.begin(state)
		})
		close(rw.written)
		cm.mu.Lock()
		defer cm.mu.Unlock()
		if cm.rewrite == rw {
			_ = contain(func() error {
				cm.endRewrite(!cm.rewriteJournal)
				return nil
			})
		}
	}()
}

// followRewrite adds a change that was committed.
func (cm *committer) followRewrite(c change) {
	rw := cm.rewrite
	if rw == nil || cm.rewriteFailed {
		return
	}
	if cm.rewriteFailed = rw.tail.length()+c.length() > rw.maxTail; cm.rewriteFailed {
		return
	}
	c.each(func(b []byte) {
		for len(b) > 0 {
			b = rw.tail.addFirst(b)
		}
	})
}

// endRewrite waits for the state, and goes on in its area if use is set and nothing has failed. The caller
// holds committer.mu.
func (cm *committer) endRewrite(use bool) {
	rw := cm.rewrite
	if rw == nil {
		return
	}
	<-rw.written
	cm.rewrite = nil
	cm.meta.locked(cm.meta.state.closeView)
	if !use || cm.rewriteFailed { // the next one may have less to follow
		cm.rewriteFailed = false
		return
	}
	cm.rewriteFailed = rw.err != nil || cm.switchArea(rw) != nil // a commit will write the state, and report the error
}

func (cm *committer) switchArea(rw *rewrite) error {
	next := &rw.next
	if !next.fits(&rw.tail) {
		return block.ErrNoSpace
	}
	if rw.packed {
		if err := cm.setVersion(versionPacked); err != nil {
			return err
		}
	}
	if rw.tail.length() > 0 {
		if err := next.append(&rw.tail); err != nil {
			return err
		}
	}
	// Once the first block may be there, nothing more must be added to the old area.
	cm.journal.otherCounts, next.holdsFirst = true, false
	if err := errors.Join(next.write(0, next.firstBlock), block.Sync(cm.below)); err != nil {
		return err
	}
	cm.journal.invalidate()
	next.firstBlock = nil
	cm.journal = *next
	return nil
}
