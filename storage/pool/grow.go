package pool

import (
	"errors"
	"fmt"

	"ringo/storage/block"
)

// An elastic pool has enough groups for the state after any writes: each group has room in the
// journal for far more runs than its own extents can add. Snapshots, reverts and zero marks add runs
// without extents, and grow the disk first if the worst case needs more groups.

// grower knows how much of its disk an elastic pool needs, and has the disk grown. Its fields are
// under metadata.mu.
type grower struct {
	*device
	meta *metadata

	growing     *growth
	announced   uint64 // never less than Needs
	journalArea int    // the area that holds the latest change
	journalEnd  uint32 // the first unused block of that area
	repeats     int    // a copy of admission.repeats
}

// Needs returns the bytes from the start of the disk that hold anything, or that the journal may
// need without a new extent. After Close the disk of an elastic pool may be cut to that.
func (p *Pool) Needs() uint64 {
	if p.elastic == nil {
		return p.size
	}
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	return p.grower.needs()
}

// needs computes Needs. The caller holds metadata.mu, also for the next three functions.
func (gr *grower) needs() uint64 { return max(gr.contentNeeds(), gr.journalNeeds()) }

func (gr *grower) journalNeeds() uint64 { return gr.headsEnd(uint64(gr.journalEnd/shareBlocks) + 1) }

func (gr *grower) contentNeeds() uint64 {
	// The worst case is overestimated more after writes, but still fits where it did before them.
	needs := min(gr.worstCase(0, 0), gr.below.Info().Size)
	if end := gr.meta.state.all.end(); end > 0 {
		needs = max(needs, gr.at(end-1)+gr.extent)
	}
	return needs
}

// worstCase returns the size of the smallest disk whose journal holds the state with more volumes
// and runs, whatever is written. Each extent may become a run and split a run of zero marks. A
// fifth of each share is left for changes.
func (gr *grower) worstCase(volumes, runs int) uint64 {
	volumes += len(gr.meta.state.volumes) + len(gr.meta.state.trash)
	runs += volumes + 2*gr.repeats + gr.meta.admitted + gr.meta.state.trashRuns()
	runs += runsPerPartial * (gr.meta.state.partials.count + gr.meta.state.partials.reserved)
	for _, v := range gr.meta.state.volumes {
		runs += v.packedRuns()
	}
	runs += (volumes/volumesPerBlock + 2) * runsPerBlock
	perGroup := shareBlocks*4/5*runsPerBlock - 2*int(gr.group)
	return gr.headsEnd(uint64((runs + perGroup - 1) / perGroup))
}

// announce tells the owner if Needs has risen.
func (gr *grower) announce() {
	e := gr.elastic
	gr.meta.mu.Lock()
	needs, before := gr.needs(), gr.announced
	gr.announced = needs
	gr.meta.mu.Unlock()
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
func (gr *grower) grow(size uint64, s stop) error {
	e := gr.elastic
	for gr.below.Info().Size < size {
		if e.Grow == nil {
			return block.ErrNoSpace
		}
		gr.meta.mu.Lock()
		if gr.growing == nil {
			gr.growing = &growth{size: size, done: make(chan struct{})}
			go gr.callGrow(gr.growing)
		}
		g := gr.growing
		gr.meta.mu.Unlock()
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

func (gr *grower) callGrow(g *growth) {
	g.err = contain(func() error { return gr.elastic.Grow(g.size) })
	if have := gr.below.Info().Size; g.err == nil && have < g.size {
		g.err = fmt.Errorf("%w: it has grown to %d bytes, not %d", block.ErrNoSpace, have, g.size)
	}
	gr.meta.mu.Lock()
	gr.growing = nil
	gr.meta.mu.Unlock()
	close(g.done)
}

// allocLowest allocates the lowest free extent. If the disk has none, it waits for a trim, commits
// pending frees, grows the disk, merges partial extents, or evicts from the trash.
func (t *task) allocLowest() (uint32, error) {
	p := t.disk.pool
	for {
		e, ok := p.allocator.takeLowest()
		if ok {
			return e, nil
		}
		var freeing bool
		p.meta.locked(func() { freeing = p.meta.pendingFree.size() > 0 })
		if freeing {
			if err := p.commits.commit(); err != nil {
				return 0, err
			}
			continue
		}
		err := block.ErrNoSpace
		if e < p.extents {
			err = t.grow(p.at(e) + p.extent)
		}
		if errors.Is(err, block.ErrNoSpace) && t.entered {
			merged, err := p.merger.mergeForSpace()
			if err != nil {
				return 0, err
			}
			if merged {
				continue
			}
		}
		if errors.Is(err, block.ErrNoSpace) {
			p.commits.mu.Lock() // a commit may be about to free extents
			p.meta.locked(func() { ok = p.allocator.free() > 0 || p.meta.pendingFree.size() > 0 || p.meta.evictOldest(nil) })
			p.commits.mu.Unlock()
		}
		if err != nil && !ok {
			return 0, err
		}
	}
}
