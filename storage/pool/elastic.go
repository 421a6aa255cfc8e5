package pool

import (
	"fmt"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/part"
)

// Elastic has the options of a pool on a disk that grows at its end. While the pool is open, the disk
// shrinks only in Cut.
type Elastic struct {
	Account *budget.Account
	// Grow returns when the disk has at least size bytes, or fails (block.ErrNoSpace). It may block
	// long. Only requests that need space wait for it: reads, in-place writes and flushes go on. One
	// call runs at a time, and it may outlast the pool.
	Grow func(size uint64) error
	// Used is called when Needs has risen, so that the owner can grow the disk ahead of time. It
	// must not block, and may be called by several goroutines at once.
	Used func(needs uint64)
	// Base is what unmapped extents read from, in a linked clone. It may be nil, and never changes.
	Base     block.Disk
	ReadOnly bool // never writes to the disk; all volumes are read-only
	// AllowPartial, if not nil, is given to AllowPartialExtents.
	AllowPartial func() bool
}

// elastic is what a pool of version 4 has besides.
type elastic struct {
	Elastic
	baseSize uint64
	flow     flow
}

// CreateElastic makes an empty elastic pool on a disk with any content. extent is a power of two.
func CreateElastic(d block.Disk, extent uint64) error {
	l, err := planElastic(extent, part.NewGUID())
	if err != nil {
		return err
	}
	if size := d.Info().Size; size < groupHead {
		return fmt.Errorf("a disk of %d bytes is too small for a pool: metadata takes %d", size, groupHead)
	}
	// First erase the old superblocks and write the journal, then write the new superblocks.
	j := journal{layout: l, generation: nextGeneration(0)}
	head := make([]byte, groupHead)
	for side := range 2 {
		j.format(head[l.blockOffset(0, side, 0):][:0], nil, 0, 1)
	}
	if err := block.Do(d, transfer(block.Write, head, 0)); err != nil {
		return err
	}
	return doAll(d, []*block.Request{transfer(block.Write, l.format(), superblocks[0]), transfer(block.Write, l.format(), superblocks[1])})
}

// OpenElastic reads an elastic pool, and writes nothing. A new generation of the journal begins
// before the first write of any kind, so that nothing depends on a change that a power cut has left
// half stable.
func OpenElastic(d block.Disk, o Elastic) (*Pool, error) {
	f, cache, err := newFollower(d, o)
	if err != nil {
		return nil, err
	}
	defer cache.drop()
	if _, err := f.finish(cache, shareBlocks); err != nil {
		return nil, err
	}
	return f.pool(false)
}

// newElastic makes a pool of a replayed journal, which it continues if appends is set.
func newElastic(j journal, s *state, o Elastic, appends bool) *Pool {
	e := &elastic{Elastic: o}
	if o.Base != nil {
		e.baseSize = o.Base.Info().Size
	}
	e.flow.init(o.ReadOnly, appends)
	j.below = &guardedDisk{j.below, &e.flow}
	p := newPool(j, s)
	p.elastic, p.commits.rewriteJournal = e, !appends
	p.grower.journalArea, p.grower.journalEnd = j.area, j.next
	p.meta.changed.Store(p.meta.pending.count > 0)
	if o.AllowPartial != nil {
		p.AllowPartialExtents(o.AllowPartial)
	}
	writable := 0
	for _, v := range s.volumes {
		if v.flags == 0 {
			writable++
		}
	}
	if writable > 1 {
		p.admission.repeats = p.admission.countRepeats(nil, nil)
	}
	p.meta.locked(func() {
		p.grower.repeats = p.admission.repeats
		p.grower.announced = p.grower.needs()
	})
	return p
}

// commitElastic commits once the pool is not frozen. If needed is not nil, it is asked whether an
// earlier commit has left anything to do.
func (cm *committer) commitElastic(needed func() bool) error {
	for {
		if err := cm.writable(); err != nil {
			return err
		}
		if done, err := cm.commitUnlessFrozen(needed); done {
			return err
		}
		if err := cm.elastic.flow.awaitThaw(); err != nil {
			return err
		}
	}
}

func (cm *committer) commitUnlessFrozen(needed func() bool) (done bool, err error) {
	defer cm.grower.announce()
	cm.mu.Lock()
	defer cm.mu.Unlock()
	switch {
	case needed != nil && !needed():
		return true, nil
	case cm.elastic.flow.mode.Load() == frozen:
		return !cm.meta.changed.Load(), nil
	}
	return true, cm.writeElastic()
}

// writeElastic commits the changes of an elastic pool. It keeps the journal within Needs, and short enough to be read
// quickly. During Freeze it appends if at all possible, so that the follower need not read everything again. The caller
// holds committer.mu.
func (cm *committer) writeElastic() error {
	e, j := cm.elastic, &cm.journal
	cm.meta.locked(func() { j.layout.area = min(cm.areaBlocks(cm.grower.announced)-1, 2*j.base+elasticBatch) })
	if e.flow.mode.Load() == draining {
		j.layout.area = cm.areaBlocks(cm.below.Info().Size) - 1
	}
	if err := cm.writeChanges(); err != nil {
		return err
	}
	cm.meta.locked(func() { cm.grower.journalArea, cm.grower.journalEnd = j.area, j.next })
	e.flow.settled.Store(true)
	return nil
}

// writeShortJournal commits. It begins a new journal if the old one takes more of the disk than the content does. The
// caller holds committer.mu.
func (cm *committer) writeShortJournal() error {
	cm.meta.locked(func() { cm.rewriteJournal = cm.rewriteJournal || cm.grower.journalNeeds() > cm.grower.contentNeeds() })
	return cm.writeElastic()
}

// closeElastic ends Close. It writes only if the pool runs and has written before.
func (p *Pool) closeElastic() (err error) {
	e := p.elastic
	if e.flow.mode.Load() == running && e.flow.settled.Load() {
		p.merger.stop()
		p.expire()
		p.commits.mu.Lock()
		err = p.commits.writeShortJournal()
		p.commits.mu.Unlock()
	}
	p.Abandon()
	p.merger.stop()
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	p.trimmer.stop()
	p.meta.state.refund()
	return err
}
