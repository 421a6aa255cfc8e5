package pool

import (
	"fmt"

	"ringo/storage/block"
)

// upgrade raises the format version before the first snapshot, so that older versions of Ringo
// refuse the pool.
func (cm *committer) upgrade() error {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	if cm.version < versionSnapshots {
		if err := cm.setVersion(versionSnapshots); err != nil {
			return err
		}
	}
	cm.meta.locked(func() { cm.meta.state.sharing = true })
	return nil
}

// restart begins a new journal with the whole state. The pool has version 3 only while that
// is packed or has a volume of the largest size. The caller holds committer.mu.
func (cm *committer) restart(state change) error {
	if cm.elastic != nil {
		cm.journal.layout.area = cm.areaBlocks(cm.below.Info().Size) - 1
		return cm.journal.restart(state)
	}
	newest := state.isPacked() || cm.needsNewest
	if newest {
		// Also if it has this version: a change back may have failed halfway.
		if err := cm.setVersion(versionPacked); err != nil {
			return err
		}
	}
	if err := cm.journal.restart(state); err != nil {
		return err
	}
	if !newest && cm.version == versionPacked {
		_ = cm.setVersion(versionSnapshots) // either version is right, and the next restart tries again
	}
	return nil
}

// setVersion writes both copies of the layout. Either one does, and this version reads both.
// The caller holds committer.mu.
func (cm *committer) setVersion(version uint32) error {
	next := cm.layout
	next.version = version
	for _, at := range []uint64{cm.size - unit, 0} {
		err := block.WriteAt(cm.below, next.format(), at)
		if err == nil {
			err = block.Sync(cm.below)
		}
		if err != nil {
			return fmt.Errorf("layout of the storage pool: %w", err)
		}
	}
	cm.version = version
	return nil
}
