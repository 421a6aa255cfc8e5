package memory

import (
	"sync"
	"sync/atomic"
)

// recordStore allocates the page records and paging states of a Space. The records of evictable chunks are in frames,
// which the garbage collector neither scans nor counts. The other records are on the heap.
type recordStore struct {
	frames PageAllocator // nil: all are on the heap
	bytes  atomic.Uint64

	mu      sync.Mutex // guards what follows, and the headers of all slabs
	partial *slab      // the slabs that have a free state
	retired []HPA      // page records that a Section may still read
}

// slab is a frame of paging states. It points to nothing on the heap.
type slab struct {
	frame      HPA
	prev, next *slab
	used       int
	states     [slabStates]paging
}

const slabStates = 5

// alloc returns zeroed page records and their paging state, in frames. The error is ErrNoFrames.
func (rs *recordStore) alloc() (*[entryCount]cell, *paging, error) {
	h, err := rs.take()
	if err != nil {
		return nil, nil, err
	}
	p, err := rs.allocState()
	if err != nil {
		rs.give(h)
		return nil, nil, err
	}
	p.records = h
	return cellsAt(rs.frames, h), p, nil
}

func (rs *recordStore) allocState() (*paging, error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.partial == nil {
		h, err := rs.take()
		if err != nil {
			return nil, err
		}
		rs.partial = slabAt(rs.frames, h)
		rs.partial.frame = h
	}
	s, i := rs.partial, 0
	for s.states[i].slab != nil {
		i++
	}
	s.states[i].slab = s
	s.used++
	if s.used == slabStates {
		rs.unlink(s)
	}
	return &s.states[i], nil
}

// retire undoes alloc for a chunk that no longer points to either. Page records are read without a
// lock, so theirs is freed only by the next frameAccount.quiesce.
func (rs *recordStore) retire(p *paging) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s := p.slab
	rs.retired = append(rs.retired, p.records)
	*p = paging{}
	if s.used == slabStates {
		rs.link(s)
	}
	s.used--
	if s.used == 0 {
		rs.unlink(s)
		rs.give(s.frame)
	}
}

func (rs *recordStore) link(s *slab) {
	s.prev, s.next = nil, rs.partial
	if s.next != nil {
		s.next.prev = s
	}
	rs.partial = s
}

func (rs *recordStore) unlink(s *slab) {
	if s.next != nil {
		s.next.prev = s.prev
	}
	if s.prev != nil {
		s.prev.next = s.next
	} else {
		rs.partial = s.next
	}
	s.prev, s.next = nil, nil
}

func (rs *recordStore) hasRetired() bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return len(rs.retired) > 0
}

// takeRetired hands the retired frames to the caller, who gives them back after the open Sections.
func (rs *recordStore) takeRetired() (retired []HPA) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	retired, rs.retired = rs.retired, nil
	return retired
}

func (rs *recordStore) take() (HPA, error) {
	h, err := rs.frames.Alloc(Page4K)
	if err == nil {
		rs.bytes.Add(uint64(Page4K))
	}
	return h, err
}

func (rs *recordStore) give(h HPA) {
	rs.frames.Free(h, Page4K)
	rs.bytes.Add(^uint64(Page4K - 1))
}
