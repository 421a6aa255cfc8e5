package zpool

import (
	"math"

	"ringo/memory"
)

// class holds the objects of one size, without gaps. An object may straddle two frames; its header
// never does, since sizes are multiples of classStep.
type class struct {
	size   int
	count  int
	frames []memory.HPA
}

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

// grow adds a slot to a class.
func (p *Pool) grow(c *class) error {
	if (c.count+1)*c.size > len(c.frames)*pageSize {
		if p.usage.Frames+uint64(pageSize) > p.limit {
			return memory.ErrNoFrames
		}
		f, err := p.frames.Alloc(memory.Page4K)
		if err != nil {
			return err
		}
		c.frames = append(c.frames, f)
		p.usage.Frames += uint64(pageSize)
	}
	c.count++
	return nil
}

// fillHole removes a slot by moving the last object there.
func (p *Pool) fillHole(c *class, slot int) {
	if c.count--; slot != c.count {
		for from, to, left := c.count*c.size, slot*c.size, c.size; left > 0; {
			n := copy(p.span(c, to, left), p.span(c, from, left))
			from, to, left = from+n, to+n, left-n
		}
		p.places[headerAt(p.span(c, slot*c.size, headerSize)).id].slot = uint32(slot)
	}
	if last := len(c.frames) - 1; c.count*c.size <= last*pageSize {
		p.frames.Free(c.frames[last], memory.Page4K)
		c.frames = c.frames[:last]
		p.usage.Frames -= uint64(pageSize)
	}
}

// span returns up to n bytes at an offset in a class, within one frame.
func (p *Pool) span(c *class, off, n int) []byte {
	if n == 0 {
		return nil
	}
	rest := frameBytes(p.frames, c.frames[off/pageSize])[off%pageSize:]
	return rest[:min(n, len(rest))]
}

// header is valid until an object of the class is removed.
func (p *Pool) header(x id) *header {
	c := p.classOf(x)
	return headerAt(p.span(c, int(p.places[x].slot)*c.size, headerSize))
}

// data returns an object's compressed bytes in two parts.
func (p *Pool) data(x id) (first, rest []byte) {
	c, n := p.classOf(x), int(p.header(x).length)
	off := int(p.places[x].slot)*c.size + headerSize
	first = p.span(c, off, n)
	return first, p.span(c, off+len(first), n-len(first))
}
