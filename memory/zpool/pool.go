package zpool

import (
	"bytes"
	"hash/maphash"
	"sync"

	"github.com/pierrec/lz4/v4"

	"ringo/memory"
)

const (
	pageSize = int(memory.Page4K)
	// maxObject is the largest object, with its header. A page that needs more is incompressible.
	maxObject = 3 << 10
	maxData   = maxObject - headerSize
	classStep = 32
)

// Pool is the store of one node. Any goroutine may use it and its clients.
type Pool struct {
	frames memory.PageAllocator
	seed   maphash.Seed

	compressing sync.Mutex // guards compressor; taken before mu
	compressor  compressor

	mu      sync.Mutex // guards what follows
	classes [maxObject / classStep]class
	places  []place // by object ID; ID 0 is none
	unused  id      // the first free entry of places
	index   index
	groups  map[string]*group
	groupID uint32 // the last one given
	limit   uint64
	usage   Usage
}

// id names an object for as long as it exists.
type id uint32

// place locates an object. In a free entry, slot is the ID of the next free one.
type place struct {
	class uint8
	slot  uint32
}

// Usage is a pool's content, in bytes.
type Usage struct {
	Frames uint64 // what it takes
	Pages  uint64 // before compression and deduplication
	Shared uint64 // of Pages: what deduplication has saved
}

// New makes an empty pool that takes at most limit bytes of frames.
func New(frames memory.PageAllocator, limit uint64) *Pool {
	p := &Pool{frames: frames, seed: maphash.MakeSeed(), limit: limit, places: make([]place, 1), groups: map[string]*group{}}
	for i := range p.classes {
		p.classes[i].size = (i + 1) * classStep
	}
	return p
}

// Usage adds up all clients.
func (p *Pool) Usage() Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.usage
}

// Full reports whether the pool has reached its limit.
func (p *Pool) Full() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.usage.Frames+uint64(pageSize) > p.limit
}

// put stores a page for a group, 0 for none. found says that the group had an equal one.
func (p *Pool) put(group uint32, page []byte) (x id, size int, found bool, err error) {
	p.compressing.Lock()
	defer p.compressing.Unlock()
	data := p.compressor.compress(page)
	if data == nil {
		return 0, 0, false, memory.ErrIncompressible
	}
	h := header{group: group, length: uint16(len(data)), refs: 1}
	if group != 0 {
		h.hash = uint32(maphash.Bytes(p.seed, data)) + group
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if x = p.findEqual(&h, data); x != 0 {
		p.header(x).refs++
		p.usage.Shared, found = p.usage.Shared+uint64(pageSize), true
	} else if x, err = p.add(h, data); err != nil {
		return 0, 0, false, err
	}
	p.usage.Pages += uint64(pageSize)
	return x, p.classOf(x).size, found, nil
}

// findEqual returns the group's object with this data, or 0. mu is held.
func (p *Pool) findEqual(want *header, data []byte) id {
	if want.group == 0 {
		return 0
	}
	for x := p.index.first(want.hash); x != 0; x = p.header(x).next {
		if h := p.header(x); h.hash == want.hash && h.group == want.group && h.length == want.length && h.refs < maxRefs {
			first, rest := p.data(x)
			if bytes.Equal(first, data[:len(first)]) && bytes.Equal(rest, data[len(first):]) {
				return x
			}
		}
	}
	return 0
}

// add makes an object. mu is held.
func (p *Pool) add(h header, data []byte) (id, error) {
	number := (headerSize + len(data) - 1) / classStep
	c := &p.classes[number]
	if err := p.grow(c); err != nil {
		return 0, err
	}
	if h.id = p.unused; h.id != 0 {
		p.unused = id(p.places[h.id].slot)
	} else {
		h.id, p.places = id(len(p.places)), append(p.places, place{})
	}
	p.places[h.id] = place{uint8(number), uint32(c.count - 1)}
	*p.header(h.id) = h
	first, rest := p.data(h.id)
	copy(rest, data[copy(first, data):])
	if h.group != 0 {
		p.index.insert(p, h.id)
	}
	return h.id, nil
}

// get decompresses an object.
func (p *Pool) get(x id, page []byte) error {
	var data [maxData]byte // the object may move once the lock is released
	p.mu.Lock()
	first, rest := p.data(x)
	n := copy(data[:], first)
	n += copy(data[n:], rest)
	p.mu.Unlock()
	n, err := lz4.UncompressBlock(data[:n], page)
	if err == nil && n != pageSize {
		err = lz4.ErrInvalidSourceShortBuffer
	}
	return err
}

// free drops a reference, and returns the object's size.
func (p *Pool) free(x id) (size int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h, c := p.header(x), p.classOf(x)
	p.usage.Pages -= uint64(pageSize)
	if h.refs--; h.refs > 0 {
		p.usage.Shared -= uint64(pageSize)
		return c.size
	}
	if h.group != 0 {
		p.index.remove(p, x)
	}
	p.fillHole(c, int(p.places[x].slot))
	p.places[x], p.unused = place{slot: uint32(p.unused)}, x
	if p.usage.Pages == 0 {
		p.places, p.unused, p.index = make([]place, 1), 0, index{}
	}
	return c.size
}

func (p *Pool) classOf(x id) *class { return &p.classes[p.places[x].class] }
