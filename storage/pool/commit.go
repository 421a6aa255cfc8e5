package pool

import (
	"errors"

	"ringo/storage/block"
)

var errInconsistent = errors.New("the storage pool takes no changes after an internal error; restart the node")

// commit makes stable all that was written and changed before it.
func (p *Pool) commit() error {
	p.commits.Lock()
	defer p.commits.Unlock()
	var freed limbo
	defer p.endCommit(&freed)
	c, number, err := p.takeChange(&freed)
	if err != nil {
		return err
	}
	whole := p.again
	p.again = whole || c.length() > 0 // until it is known to be written
	// The content of extents first, so that the journal names nothing that a
	// power cut could take back.
	err = block.Sync(p.below)
	switch {
	case err != nil:
	case whole:
		err = p.restart(c)
	case c.length() > 0:
		err = p.journal.append(c)
	}
	if err != nil {
		return err
	}
	p.again = false
	p.stable.Store(number)
	for more := freed.size() > 0; more; {
		p.locked(func() { more = p.state.releaseSome(&freed) })
	}
	return nil
}

// takeChange gives what the journal lacks and the number of this commit, and adds to freed what
// is free once that is written. If it gives the whole state, p.again is set.
func (p *Pool) takeChange(freed *limbo) (c change, number uint64, err error) {
	var n *news
	var w *view
	take := func() {
		if p.state.inconsistent {
			err = errInconsistent
			return
		}
		n, number = p.news, p.commitNumber
		p.news = new(news)
		p.commitNumber++
		freed.add(p.limbo)
		p.limbo = limbo{}
		if p.again = p.again || p.largest && p.version < versionPacked; p.again {
			w = p.state.openView(&p.mu)
			p.largest = p.state.hasLargest()
		}
		p.needsNewest = p.largest
	}
	if p.locked(take); err == nil && w == nil {
		p.again = true // unless the news, which are nowhere else now, can be encoded and fit
		if c = n.change(); p.journal.fits(c) {
			p.again = false
			return c, number, nil
		}
		p.locked(take)
	}
	if err != nil {
		return nil, 0, err
	}
	if c = newStream(w.plain); c.length() > p.stateBlocks() && p.version >= versionSnapshots {
		c = newStream(w.packed)
	}
	return c, number, nil
}

// endCommit leaves what could not be freed to the next commit.
func (p *Pool) endCommit(left *limbo) {
	p.locked(func() {
		p.state.closeView()
		p.limbo.add(*left)
		p.changed.Store(p.again || p.news.count > 0 || p.limbo.size() > 0)
		p.startTrim()
	})
}

// mostNews is how many blocks of changes wait for a flush.
const mostNews = 16

// relieve writes the journal if a volume's user changes much and never flushes.
func (p *Pool) relieve() {
	p.mu.Lock()
	many := len(p.news.blocks) >= mostNews || p.limbo.size() >= mostLimbo
	p.mu.Unlock()
	if many {
		_ = p.commit() // nobody was promised that anything is stable
	}
}

// take gives a free extent. If there is none, one may be that is being trimmed, that is given
// back when the journal says so, or that the trash has.
func (p *Pool) take() (uint32, error) {
	for {
		p.mu.Lock()
		e, ok := p.state.find()
		for !ok && p.trimmer.busy > 0 {
			p.trimmer.done.Wait()
			e, ok = p.state.find()
		}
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
		p.locked(func() { ok = p.free() > 0 || p.evictions != evictions || p.evictOldest(nil) })
		if !ok {
			return 0, block.ErrNoSpace
		}
	}
}

// free is how many extents nothing has. The caller holds p.mu.
func (p *Pool) free() uint32 { return p.extents - p.state.all.used + p.trimmer.busy }

// untake gives extents back that no volume got.
func (p *Pool) untake(list []uint32) {
	p.locked(func() {
		for _, e := range list {
			p.state.release(e)
		}
	})
}

// locked has f change the state. If f panics, the state may be anything and is never written.
func (p *Pool) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	done := false
	defer func() { p.state.inconsistent = p.state.inconsistent || !done }()
	f()
	done = true
	p.state.settle()
}

// note has f change the state and say so to the journal. From then on a flush of v, which may be
// nil, needs a commit.
func (p *Pool) note(v *volume, f func(news *news)) {
	p.locked(func() {
		// Before the change is seen: who sees it and asks for a flush gets it.
		p.changed.Store(true)
		if v != nil {
			v.changed.Store(p.commitNumber)
		}
		f(p.news)
	})
}

// describe tells the journal what a volume is now. The caller holds p.mu.
func (p *Pool) describe(v *volume) {
	v.changed.Store(p.commitNumber)
	p.largest = p.largest || p.state.isLargest(v)
	p.news.volume(v)
}

// unstable tells whether the journal lacks a change of a volume.
func (p *Pool) unstable(v *volume) bool { return v.changed.Load() > p.stable.Load() }
