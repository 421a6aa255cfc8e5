package zpool

import (
	"bytes"
	"math"
	"sync"

	"ringo/memory"
)

// shard holds objects of one size, without gaps. An object may straddle two frames; its header
// never does, since sizes are multiples of classStep.
type shard struct {
	pool *Pool
	size int

	mu     sync.Mutex // taken by put, read and free; guards what follows
	count  int
	frames array[memory.HPA]
	slots  array[uint32] // of each object, by its ID less 1; in a free entry, the next free ID
	unused id            // the first free ID
	index  index
	shared int // references beyond the first of each object
}

// id names an object of a shard for as long as it exists. 0 is none.
type id uint32

// header begins each object.
type header struct {
	id     id
	next   id // in its bucket of the index
	hash   uint32
	group  uint32
	refs   uint32
	length uint16 // of the data
}

const (
	headerSize = 24
	maxRefs    = math.MaxUint32
)

// put stores compressed data. found says that its group had the same.
func (s *shard) put(h header, data []byte) (x id, found bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x = s.findEqual(&h, data); x != 0 {
		s.header(x).refs++
		s.shared++
		return x, true, nil
	}
	x, err = s.add(h, data)
	return x, false, err
}

// read copies an object's data, which may move once the lock is released.
func (s *shard) read(x id, to *[maxData]byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	first, rest := s.data(x)
	n := copy(to[:], first)
	return to[:n+copy(to[n:], rest)]
}

// free drops a reference.
func (s *shard) free(x id) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.header(x)
	h.refs--
	if h.refs > 0 {
		s.shared--
		return
	}
	if h.group != 0 {
		s.index.remove(s, x)
	}
	s.fillHole(int(*s.slot(x)))
	*s.slot(x), s.unused = uint32(s.unused), x
	if s.count == 0 {
		s.slots.truncate(s.pool, 0)
		s.index.buckets.truncate(s.pool, 0)
		s.unused = 0
	}
}

// findEqual returns the group's object with this data, or 0.
func (s *shard) findEqual(want *header, data []byte) id {
	if want.group == 0 {
		return 0
	}
	for x := s.index.first(s, want.hash); x != 0; x = s.header(x).next {
		if h := s.header(x); h.hash == want.hash && h.group == want.group && h.length == want.length && h.refs < maxRefs {
			first, rest := s.data(x)
			if bytes.Equal(first, data[:len(first)]) && bytes.Equal(rest, data[len(first):]) {
				return x
			}
		}
	}
	return 0
}

// add makes an object.
func (s *shard) add(h header, data []byte) (id, error) {
	if s.unused == 0 {
		if s.slots.len == maxID {
			return 0, memory.ErrNoFrames
		}
		if err := s.slots.push(s.pool, 0); err != nil {
			return 0, err
		}
		s.unused = id(s.slots.len)
	}
	if err := s.grow(); err != nil {
		return 0, err
	}
	h.id = s.unused
	slot := s.slot(h.id)
	s.unused, *slot = id(*slot), uint32(s.count-1)
	*s.header(h.id) = h
	first, rest := s.data(h.id)
	copy(rest, data[copy(first, data):])
	if h.group != 0 {
		s.index.insert(s, h.id)
	}
	return h.id, nil
}

// grow adds a slot.
func (s *shard) grow() error {
	if (s.count+1)*s.size > s.frames.len*pageSize {
		f, err := s.pool.takeFrame()
		if err != nil {
			return err
		}
		if err := s.frames.push(s.pool, f); err != nil {
			s.pool.giveFrame(f)
			return err
		}
	}
	s.count++
	return nil
}

// fillHole removes a slot by moving the last object there.
func (s *shard) fillHole(slot int) {
	s.count--
	if slot != s.count {
		for from, to, left := s.count*s.size, slot*s.size, s.size; left > 0; {
			n := copy(s.span(to, left), s.span(from, left))
			from, to, left = from+n, to+n, left-n
		}
		*s.slot(headerAt(s.span(slot*s.size, headerSize)).id) = uint32(slot)
	}
	if last := s.frames.len - 1; s.count*s.size <= last*pageSize {
		s.pool.giveFrame(*s.frames.at(s.pool, last))
		s.frames.truncate(s.pool, last)
	}
}

func (s *shard) slot(x id) *uint32 { return s.slots.at(s.pool, int(x)-1) }

// span returns up to n bytes at an offset, within one frame.
func (s *shard) span(off, n int) []byte {
	if n == 0 {
		return nil
	}
	rest := frameBytes(s.pool.frames, *s.frames.at(s.pool, off/pageSize))[off%pageSize:]
	return rest[:min(n, len(rest))]
}

// header is valid until an object is removed.
func (s *shard) header(x id) *header { return headerAt(s.span(int(*s.slot(x))*s.size, headerSize)) }

// data returns an object's compressed bytes in two parts.
func (s *shard) data(x id) (first, rest []byte) {
	off := int(*s.slot(x)) * s.size
	n := int(headerAt(s.span(off, headerSize)).length)
	first = s.span(off+headerSize, n)
	return first, s.span(off+headerSize+len(first), n-len(first))
}
