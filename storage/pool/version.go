package pool

import (
	"fmt"

	"ringo/storage/block"
)

// upgrade raises the format version before the first snapshot, so that older versions of Ringo
// refuse the pool.
func (p *Pool) upgrade() error {
	p.commits.Lock()
	defer p.commits.Unlock()
	if p.version < versionSnapshots {
		if err := p.setVersion(versionSnapshots); err != nil {
			return err
		}
	}
	p.locked(func() { p.state.sharing = true })
	return nil
}

// restart begins a new journal with the whole state. The pool has version 3 only while that
// is packed or has a volume of the largest size. The caller holds p.commits.
func (p *Pool) restart(state change) error {
	if p.elastic != nil {
		p.journal.layout.area = p.areaBlocks(p.below.Info().Size) - 1
		return p.journal.restart(state)
	}
	newest := state.isPacked() || p.needsNewest
	if newest {
		// Also if it has this version: a change back may have failed halfway.
		if err := p.setVersion(versionPacked); err != nil {
			return err
		}
	}
	if err := p.journal.restart(state); err != nil {
		return err
	}
	if !newest && p.version == versionPacked {
		_ = p.setVersion(versionSnapshots) // either version is right, and the next restart tries again
	}
	return nil
}

// setVersion writes both copies of the layout. Either one does, and this version reads both.
// The caller holds p.commits.
func (p *Pool) setVersion(version uint32) error {
	next := p.layout
	next.version = version
	for _, at := range []uint64{p.size - unit, 0} {
		err := block.WriteAt(p.below, next.format(), at)
		if err == nil {
			err = block.Sync(p.below)
		}
		if err != nil {
			return fmt.Errorf("layout of the storage pool: %w", err)
		}
	}
	p.version = version
	return nil
}
