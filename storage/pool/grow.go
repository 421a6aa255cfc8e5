package pool

import (
	"errors"
	"fmt"

	"ringo/storage/block"
)

// An elastic pool has enough groups for the state after any writes: each group has room in the
// journal for far more runs than its own extents can add. Snapshots, reverts and zero marks add runs
// without extents, and grow the disk first if the worst case needs more groups.

// Needs returns the bytes from the start of the disk that hold anything, or that the journal may
// need without a new extent. After Close the disk of an elastic pool may be cut to that.
func (p *Pool) Needs() uint64 {
	if p.elastic == nil {
		return p.size
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.needs()
}

// Unused reports whether a range of an elastic pool's disk lies within extents that hold nothing. Whoever
// takes one of them writes it before it is read.
func (p *Pool) Unused(offset, length uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, end := &p.layout, p.state.all.end()
	for at := offset; at < offset+length; {
		e := l.extentsIn(at)
		if at < p.at(e) || e < end && p.state.all.has(e) {
			return false
		}
		at = p.at(e) + p.extent
	}
	return true
}

// needs is Needs for a caller that holds p.mu, as the next three are.
func (p *Pool) needs() uint64 { return max(p.contentNeeds(), p.journalNeeds()) }

func (p *Pool) journalNeeds() uint64 { return p.headsEnd(uint64(p.elastic.journalEnd/shareBlocks) + 1) }

func (p *Pool) contentNeeds() uint64 {
	// The worst case is overestimated more after writes, but still fits where it did before them.
	needs := min(p.worstCase(0, 0), p.below.Info().Size)
	if end := p.state.all.end(); end > 0 {
		needs = max(needs, p.at(end-1)+p.extent)
	}
	return needs
}

// worstCase returns the size of the smallest disk whose journal holds the state with more volumes
// and runs, whatever is written. Each extent may become a run and split a run of zero marks. A
// fifth of each share is left for changes.
func (p *Pool) worstCase(volumes, runs int) uint64 {
	volumes += len(p.state.volumes) + len(p.state.trash)
	runs += volumes + 2*p.elastic.repeats + p.elastic.admitted + p.state.trashRuns()
	for _, v := range p.state.volumes {
		runs += v.packedRuns()
	}
	runs += (volumes/volumesPerBlock + 2) * runsPerBlock
	perGroup := shareBlocks*4/5*runsPerBlock - 2*int(p.group)
	return p.headsEnd(uint64((runs + perGroup - 1) / perGroup))
}

// announce tells the owner if Needs has risen.
func (p *Pool) announce() {
	e := p.elastic
	p.mu.Lock()
	needs, before := p.needs(), e.announced
	e.announced = needs
	p.mu.Unlock()
	if needs > before && e.Used != nil {
		e.Used(needs)
	}
}

// growth is a call of Elastic.Grow.
type growth struct {
	size uint64
	done chan struct{}
	err  error
}

// grow returns when the disk has size bytes.
func (p *Pool) grow(size uint64, s stop) error {
	e := p.elastic
	for p.below.Info().Size < size {
		if e.Grow == nil {
			return block.ErrNoSpace
		}
		p.mu.Lock()
		if e.growing == nil {
			e.growing = &growth{size: size, done: make(chan struct{})}
			go p.callGrow(e.growing)
		}
		g := e.growing
		p.mu.Unlock()
		select {
		case <-g.done:
		case <-s.cancel:
			return block.ErrAborted
		case <-s.closing:
			return block.ErrGone
		case <-e.flow.ended:
			return errAbandoned
		}
		if g.err != nil && g.size <= size {
			return g.err
		}
	}
	return nil
}

func (p *Pool) callGrow(g *growth) {
	g.err = contain(func() error { return p.elastic.Grow(g.size) })
	if have := p.below.Info().Size; g.err == nil && have < g.size {
		g.err = fmt.Errorf("%w: it has grown to %d bytes, not %d", block.ErrNoSpace, have, g.size)
	}
	p.mu.Lock()
	p.elastic.growing = nil
	p.mu.Unlock()
	close(g.done)
}

// growJournal is admits for an elastic pool. The caller holds p.admin.
func (p *Pool) growJournal(volumes, runs, repeats int) bool {
	e := p.elastic
	var size uint64
	p.locked(func() {
		for len(p.state.volumes)+len(p.state.trash)+volumes > maxVolumes && p.evictOldest(nil) {
		}
		e.admitted, e.repeats = runs, max(repeats, p.repeats)
		size = p.worstCase(volumes, 0)
	})
	if p.grow(size, stop{}) != nil {
		p.locked(func() { e.admitted, e.repeats = 0, p.repeats })
		return false
	}
	p.repeats = repeats
	return true
}

// allocLowest allocates the lowest free extent. If the disk has none, it waits for a trim, commits
// pending frees, grows the disk, or evicts from the trash.
func (t *task) allocLowest() (uint32, error) {
	p := t.disk.pool
	for {
		e, ok := p.takeLowest()
		if ok {
			return e, nil
		}
		var freeing bool
		if p.locked(func() { freeing = p.pendingFree.size() > 0 }); freeing {
			if err := p.commit(); err != nil {
				return 0, err
			}
			continue
		}
		err := block.ErrNoSpace
		if e < p.extents {
			err = t.grow(p.at(e) + p.extent)
		}
		if errors.Is(err, block.ErrNoSpace) {
			p.commits.Lock() // a commit may be about to free extents
			p.locked(func() { ok = p.free() > 0 || p.pendingFree.size() > 0 || p.evictOldest(nil) })
			p.commits.Unlock()
		}
		if err != nil && !ok {
			return 0, err
		}
	}
}

// takeLowest returns the lowest free extent, and allocates it if the disk has it.
func (p *Pool) takeLowest() (extent uint32, ok bool) {
	e, s, risen := p.elastic, p.state, false
	p.locked(func() {
		for s.lowestFree() >= p.capacity() && p.trimmer.busy > 0 {
			p.trimmer.done.Wait()
		}
		extent = s.lowestFree()
		if ok = extent < p.capacity(); ok {
			s.cover(extent + 1)
			s.refer(extent)
			risen = p.at(extent)+p.extent > e.announced
		}
	})
	if risen {
		p.announce()
	}
	return extent, ok
}
