package pool

import (
	"slices"

	"ringo/storage/block"
)

// commit makes stable all that was written and changed before it.
func (p *Pool) commit() error {
	p.commits.Lock()
	defer p.commits.Unlock()
	news, limbo, whole := p.takeNews()
	// The content of extents first, so that the journal names nothing that a
	// power cut could take back.
	err := block.Sync(p.below)
	switch {
	case err != nil:
	case whole:
		err = p.restart(news)
	case len(news.blocks) > 0:
		err = p.journal.append(news)
	}
	p.again = err != nil && (whole || len(news.blocks) > 0)
	if err == nil {
		limbo = p.last(limbo)
		p.trim(limbo)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.limbo = append(p.limbo, limbo...)
		return err
	}
	for _, e := range limbo {
		p.state.release(e)
	}
	if len(p.news.blocks) == 0 && len(p.limbo) == 0 {
		p.changed.Store(false)
	}
	return nil
}

// mostNews is how many blocks of changes wait for a flush.
const mostNews = 16

// relieve writes the journal if a volume's user changes much and never flushes.
func (p *Pool) relieve() {
	p.mu.Lock()
	many := len(p.news.blocks) >= mostNews
	p.mu.Unlock()
	if many {
		_ = p.commit() // nobody was promised that anything is stable
	}
}

// takeNews gives what the journal lacks, or the whole state if that is to begin
// anew.
func (p *Pool) takeNews() (news *records, limbo []uint32, whole bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	news, limbo = p.news, p.limbo
	p.news, p.limbo = new(records), nil
	if whole = p.again || !p.journal.fits(news); whole {
		news = p.state.dump()
		p.runs = news.maps
		if len(news.blocks) > p.stateBlocks() && p.version >= versionSnapshots {
			news = p.state.pack()
		}
	}
	return news, limbo, whole
}

// last leaves those extents that no other volume has.
func (p *Pool) last(extents []uint32) []uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(extents, p.state.leave)
}

// trim tells the disk below what nobody needs.
func (p *Pool) trim(extents []uint32) {
	if !p.below.Info().Discard {
		return
	}
	slices.Sort(extents)
	for i := 0; i < len(extents); {
		n := 1
		for i+n < len(extents) && extents[i+n] == extents[i]+uint32(n) {
			n++
		}
		// It is only advice.
		_ = block.Do(p.below, &block.Request{Op: block.Discard, Offset: p.at(extents[i]), Length: uint64(n) * p.extent})
		i += n
	}
}

// take gives a free extent. If there is none, one may be that is given back when the journal
// says so, or that the trash has.
func (p *Pool) take() (uint32, error) {
	for {
		p.mu.Lock()
		e, ok := p.state.find()
		evictions := p.evictions
		p.mu.Unlock()
		if ok {
			return e, nil
		}
		if p.changed.Load() {
			if err := p.commit(); err != nil {
				return 0, err
			}
		}
		p.mu.Lock()
		again := p.state.free > 0 || p.evictions != evictions || p.evictOldest(nil)
		p.mu.Unlock()
		if !again {
			return 0, block.ErrNoSpace
		}
	}
}

// untake gives extents back that no volume got.
func (p *Pool) untake(list []uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range list {
		p.state.release(e)
	}
}

// note has f change the state and say so to the journal.
func (p *Pool) note(f func(news *records)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Before the change is seen: who sees it and asks for a flush gets it.
	p.changed.Store(true)
	before := p.news.maps
	f(p.news)
	p.runs += 2 * (p.news.maps - before) // it can cut a run into three
}
