package pool

import (
	"math/bits"
	"sync"
	"time"

	"ringo/storage/block"
)

// trimmer tells the disk below which extents have become free. It works in the background, one
// request at a time, so that no flush waits for it and the disk's queue stays short. An extent
// can be used again before its turn. Its fields are under metadata.mu.
type trimmer struct {
	*device
	meta *metadata

	running bool
	paused  bool
	busy    uint32    // extents of the request under way; they have a reference meanwhile
	first   uint32    // the first of the busy extents
	doubled uint      // a request has at most 1<<doubled extents
	next    int       // word of state.stale to look at
	done    sync.Cond // a request has ended
}

const (
	// maxTrim is the greatest length of a discard, in bytes.
	maxTrim = 1 << 30
	// trimTime is how long a discard should take, since closing a pool and handing it over wait for it.
	trimTime = 100 * time.Millisecond
)

// start has the stale extents discarded. The caller holds metadata.mu.
func (tr *trimmer) start() {
	if tr.meta.state.stales > 0 && !tr.running && !tr.paused {
		tr.running = true
		go tr.run()
	}
}

func (tr *trimmer) run() {
	s := tr.meta.state
	tr.meta.mu.Lock()
	defer tr.meta.mu.Unlock()
	for s.stales > 0 && !tr.paused {
		first := tr.nextStale()
		tr.first = first
		end := min(s.count, uint32(len(s.stale))*64)
		if tr.group != 0 { // metadata lies between groups
			end = min(end, (first/tr.group+1)*tr.group)
		}
		for e := first; e < end && tr.busy < 1<<tr.doubled && s.unstale(e) && !s.all.has(e); e++ {
			s.all.add(e)
			tr.busy++
		}
		r := &block.Request{Op: block.Discard, Offset: tr.at(first), Length: uint64(tr.busy) * tr.extent}
		tr.meta.mu.Unlock()
		began := time.Now()
		if r.Length > 0 {
			_ = block.Do(tr.below, r) // it is only advice
		}
		took := time.Since(began)
		tr.meta.mu.Lock()
		tr.adapt(took)
		for ; tr.busy > 0; tr.busy-- {
			s.drop(first + tr.busy - 1)
		}
		tr.done.Broadcast()
	}
	tr.running = false
	tr.done.Broadcast()
}

// adapt fits the length of the next request to the time that the busy extents have taken.
func (tr *trimmer) adapt(took time.Duration) {
	switch {
	case took > 2*trimTime && tr.doubled > 0:
		tr.doubled--
	case took <= trimTime && tr.busy == 1<<tr.doubled && uint64(tr.busy)*tr.extent < maxTrim:
		tr.doubled++
	}
}

// nextStale finds a stale extent. There is one.
func (tr *trimmer) nextStale() uint32 {
	stale := tr.meta.state.stale
	for stale[tr.next] == 0 {
		tr.next = (tr.next + 1) % len(stale)
	}
	return uint32(tr.next*64 + bits.TrailingZeros64(stale[tr.next]))
}

// unstale clears the mark of an extent, and reports whether it had one.
func (s *state) unstale(e uint32) bool {
	if s.stale[e/64]>>(e%64)&1 == 0 {
		return false
	}
	s.stale[e/64] &^= 1 << (e % 64)
	s.stales--
	return true
}

// stop drops the pending discards, and waits for the request in flight. The caller holds metadata.mu.
func (tr *trimmer) stop() {
	clear(tr.meta.state.stale)
	tr.meta.state.stales = 0
	tr.pause()
}

// finish waits for the pending discards, unless they are paused. The caller holds metadata.mu.
func (tr *trimmer) finish() {
	for tr.running {
		tr.done.Wait()
	}
}

// pause starts no more discards, and waits for the one in flight. The caller holds metadata.mu.
func (tr *trimmer) pause() {
	tr.paused = true
	tr.finish()
}
