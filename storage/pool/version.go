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
	version := cm.version
	if !newest {
		version = min(version, versionSnapshots)
	}
	if version != cm.version || cm.partial && !cm.needsPartial {
		// Either format is right, and the next restart tries again. The flag must be set anew if it is
		// needed, since one copy may lack it.
		_ = cm.setFormat(version, cm.needsPartial)
		cm.partial = cm.needsPartial
	}
	return nil
}

func (cm *committer) setVersion(version uint32) error { return cm.setFormat(version, cm.partial) }

// setFormat stores a version and partialFlag. The caller holds committer.mu.
func (cm *committer) setFormat(version uint32, partial bool) error {
	if err := cm.writeLayout(func(l *layout) { l.version, l.partial = version, partial }); err != nil {
		return err
	}
	cm.version, cm.partial = version, partial
	return nil
}

// setMany stores manyFlag. After an error one copy may lack the flag, so it counts as not set. The caller holds Pool.admin
// or has exclusive use of the pool.
func (cm *committer) setMany(many bool) error {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	if cm.many == many {
		return nil
	}
	err := cm.writeLayout(func(l *layout) { l.many = many })
	cm.many = many && err == nil
	return err
}

// writeLayout writes both copies of the layout, with a change. Either one does, and this version reads both.
// The caller holds committer.mu.
func (cm *committer) writeLayout(change func(*layout)) error {
	next, places := cm.superblock()
	change(&next)
	for _, at := range []uint64{places[1], places[0]} {
		err := block.WriteAt(cm.below, next.format(), at)
		if err == nil {
			err = block.Sync(cm.below)
		}
		if err != nil {
			return fmt.Errorf("layout of the storage pool: %w", err)
		}
	}
	return nil
}

// superblock returns the layout as it is stored, and where. The caller holds committer.mu.
func (cm *committer) superblock() (l layout, places [2]uint64) {
	l, places = cm.layout, [2]uint64{0, cm.size - unit}
	if cm.elastic != nil {
		places, l.area = superblocks, shareBlocks
	}
	return l, places
}

// AllowPartialExtents lets small writes fill only a part of a new extent, for as long as allowed returns true. allowed
// must not block. Releases up to 0.2 refuse a pool that has such extents.
func (p *Pool) AllowPartialExtents(allowed func() bool) { p.allowPartial.Store(&allowed) }
