package pool

import (
	"fmt"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/part"
)

// Elastic has the options of a pool on a disk that grows at its end. The disk must not shrink while
// the pool is open.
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
}

// elastic is what a pool of version 4 has besides.
type elastic struct {
	Elastic
	baseSize uint64
	flow     flow
	writes   chan struct{} // has an entry for each first write in flight

	// Under Pool.mu.
	growing    *growth
	announced  uint64 // at least Needs
	journalEnd uint32 // the block after the last change
	admitted   int    // runs for which an administrator's operation has made room
	repeats    int    // a copy of Pool.repeats
}

// maxFirstWrites is how many first writes of a pool are in flight at once.
const maxFirstWrites = 32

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
	return f.pool(false), nil
}

// newElastic makes a pool of a replayed journal, which it continues if appends is set.
func newElastic(j journal, s *state, o Elastic, appends bool) *Pool {
	e := &elastic{Elastic: o, writes: make(chan struct{}, maxFirstWrites), journalEnd: j.next}
	if o.Base != nil {
		e.baseSize = o.Base.Info().Size
	}
	e.flow.init(o.ReadOnly, appends)
	j.below = &guardedDisk{j.below, &e.flow}
	p := newPool(j, s)
	p.elastic, p.rewriteJournal = e, !appends
	p.changed.Store(p.pending.count > 0)
	writable := 0
	for _, v := range s.volumes {
		if v.flags == 0 {
			writable++
		}
	}
	if writable > 1 {
		p.repeats = p.countRepeats(nil, nil)
	}
	p.locked(func() {
		e.repeats = p.repeats
		e.announced = p.needs()
	})
	return p
}

// writable fails if the pool can take no changes.
func (p *Pool) writable() error {
	if p.released.Load() {
		return errReleased
	}
	if p.elastic == nil {
		return nil
	}
	return p.elastic.flow.err()
}

// commitElastic commits once the pool is not frozen. If needed is not nil, it is asked whether an
// earlier commit has left anything to do.
func (p *Pool) commitElastic(needed func() bool) error {
	for {
		if err := p.writable(); err != nil {
			return err
		}
		if done, err := p.commitUnlessFrozen(needed); done {
			return err
		}
		if err := p.elastic.flow.awaitThaw(); err != nil {
			return err
		}
	}
}

func (p *Pool) commitUnlessFrozen(needed func() bool) (done bool, err error) {
	defer p.announce()
	p.commits.Lock()
	defer p.commits.Unlock()
	switch {
	case needed != nil && !needed():
		return true, nil
	case p.elastic.flow.mode.Load() == frozen:
		return !p.changed.Load(), nil
	}
	return true, p.writeElastic()
}

// writeElastic is writeChanges with a journal that stays within Needs, and short enough to be read
// quickly; but Freeze appends if at all possible, for its follower's sake. The caller holds p.commits.
func (p *Pool) writeElastic() error {
	e, j := p.elastic, &p.journal
	p.locked(func() { j.layout.area = min(p.areaBlocks(e.announced)-1, 2*j.base+elasticBatch) })
	if e.flow.mode.Load() == draining {
		j.layout.area = p.areaBlocks(p.below.Info().Size) - 1
	}
	if err := p.writeChanges(); err != nil {
		return err
	}
	p.locked(func() { e.journalEnd = j.next })
	e.flow.settled.Store(true)
	return nil
}

// closeElastic ends Close. It writes only if the pool runs and has written before.
func (p *Pool) closeElastic() (err error) {
	e := p.elastic
	if e.flow.mode.Load() == running && e.flow.settled.Load() {
		p.expire()
		p.commits.Lock()
		p.locked(func() { // a shorter journal may need less of the disk
			p.rewriteJournal = p.rewriteJournal || p.journalNeeds() > p.contentNeeds()
		})
		p.needsFlush = true
		err = p.writeElastic()
		p.commits.Unlock()
	}
	p.Abandon()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopTrim()
	p.state.refund()
	return err
}
