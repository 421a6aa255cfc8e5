package pool

import (
	"math/bits"
	"sync"

	"ringo/storage/block"
)

// trimmer tells the disk below which extents have become free. It works in the background, one
// request at a time, so that no flush waits for it and the disk's queue stays short. An extent
// can be used again before its turn. Its fields are under Pool.mu.
type trimmer struct {
	running bool
	paused  bool
	busy    uint32    // extents of the request under way; they have a reference meanwhile
	next    int       // word of state.stale to look at
	done    sync.Cond // a request has ended
}

// maxTrim is the length of a discard, in bytes.
const maxTrim = 1 << 30

// startTrim has the stale extents discarded. The caller holds p.mu.
func (p *Pool) startTrim() {
	if p.state.stales > 0 && !p.trimmer.running && !p.trimmer.paused {
		p.trimmer.running = true
		go p.trim()
	}
}

func (p *Pool) trim() {
	t, s := &p.trimmer, p.state
	p.mu.Lock()
	defer p.mu.Unlock()
	for s.stales > 0 && !t.paused {
		first := p.nextStale()
		end := min(s.count, uint32(len(s.stale))*64)
		if p.group != 0 { // metadata lies between groups
			end = min(end, (first/p.group+1)*p.group)
		}
		for e := first; e < end && uint64(t.busy)*p.extent < maxTrim && s.unstale(e) && !s.all.has(e); e++ {
			s.all.add(e)
			t.busy++
		}
		r := &block.Request{Op: block.Discard, Offset: p.at(first), Length: uint64(t.busy) * p.extent}
		p.mu.Unlock()
		if r.Length > 0 {
			_ = block.Do(p.below, r) // it is only advice
		}
		p.mu.Lock()
		for ; t.busy > 0; t.busy-- {
			s.drop(first + t.busy - 1)
		}
		t.done.Broadcast()
	}
	t.running = false
	t.done.Broadcast()
}

// nextStale finds a stale extent. There is one.
func (p *Pool) nextStale() uint32 {
	t, stale := &p.trimmer, p.state.stale
	for stale[t.next] == 0 {
		t.next = (t.next + 1) % len(stale)
	}
	return uint32(t.next*64 + bits.TrailingZeros64(stale[t.next]))
}

// unstale clears the mark of an extent, and tells whether it had one.
func (s *state) unstale(e uint32) bool {
	if s.stale[e/64]>>(e%64)&1 == 0 {
		return false
	}
	s.stale[e/64] &^= 1 << (e % 64)
	s.stales--
	return true
}

// stopTrim drops the pending discards, and waits for the request in flight. The caller holds p.mu.
func (p *Pool) stopTrim() {
	clear(p.state.stale)
	p.state.stales = 0
	p.pauseTrim()
}

// pauseTrim starts no more discards, and waits for the one in flight. The caller holds p.mu.
func (p *Pool) pauseTrim() {
	p.trimmer.paused = true
	for p.trimmer.running {
		p.trimmer.done.Wait()
	}
}
