package zpool

import (
	"hash/maphash"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/pierrec/lz4/v4"

	"ringo/memory"
)

const (
	pageSize = int(memory.Page4K)
	// maxObject is the largest object, with its header. A page that needs more is incompressible.
	maxObject = 3 << 10
	maxData   = maxObject - headerSize
	classStep = 32
	classes   = maxObject / classStep
	// Each size class has a shard for every stripeBytes of the pool's limit. A shard wastes a few frames.
	stripeBytes, maxStripes = 1 << 30, 16
)

// A handle has the object's ID, the number of its shard, and foundBit if the page was in the pool already.
const (
	idBits, shardBits               = 28, 11
	maxID                           = 1<<idBits - 1
	foundBit          memory.Handle = 1 << (idBits + shardBits)

	_ uint = memory.HandleBits - idBits - shardBits - 1
	_ uint = 1<<shardBits - classes*maxStripes
)

// Pool is the store of one node. Any goroutine may use it and its clients. The work on a page takes only its shard's
// lock.
type Pool struct {
	frames  memory.PageAllocator
	seed    maphash.Seed
	limit   uint64
	stripes int
	shards  []shard // by size class, then by stripe
	used    atomic.Uint64

	mu      sync.Mutex // guards what follows
	groups  map[string]*group
	groupID uint32 // the last one given
}

// Usage is a pool's content, in bytes.
type Usage struct {
	Frames uint64 // what it takes
	Pages  uint64 // before compression and deduplication
	Shared uint64 // of Pages: what deduplication has saved
}

// New makes an empty pool that takes at most limit bytes of frames.
func New(frames memory.PageAllocator, limit uint64) *Pool {
	p := &Pool{frames: frames, seed: maphash.MakeSeed(), limit: limit, groups: map[string]*group{}}
	p.stripes = int(min(max(limit/stripeBytes, 1), maxStripes))
	p.shards = make([]shard, classes*p.stripes)
	for i := range p.shards {
		p.shards[i].pool, p.shards[i].size = p, (i/p.stripes+1)*classStep
	}
	return p
}

// Usage adds up all clients.
func (p *Pool) Usage() Usage {
	u := Usage{Frames: p.used.Load()}
	for i := range p.shards {
		p.shards[i].addTo(&u)
	}
	return u
}

func (s *shard) addTo(u *Usage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u.Pages += uint64((s.count + s.shared) * pageSize)
	u.Shared += uint64(s.shared * pageSize)
}

// Full reports whether the pool has reached its limit.
func (p *Pool) Full() bool { return p.used.Load()+uint64(pageSize) > p.limit }

// takeFrame keeps to the limit.
func (p *Pool) takeFrame() (f memory.HPA, err error) {
	for {
		used := p.used.Load()
		if used+uint64(pageSize) > p.limit {
			return 0, memory.ErrNoFrames
		}
		if p.used.CompareAndSwap(used, used+uint64(pageSize)) {
			break
		}
	}
	if f, err = p.frames.Alloc(memory.Page4K); err != nil {
		p.used.Add(^uint64(pageSize - 1))
	}
	return f, err
}

func (p *Pool) giveFrame(f memory.HPA) {
	p.frames.Free(f, memory.Page4K)
	p.used.Add(^uint64(pageSize - 1))
}

var compressors = sync.Pool{New: func() any { return new(compressor) }}

// put stores a page for a group, 0 for none.
func (p *Pool) put(group uint32, page []byte) (memory.Handle, error) {
	c := compressors.Get().(*compressor)
	defer compressors.Put(c)
	data := c.compress(page)
	if data == nil {
		return 0, memory.ErrIncompressible
	}
	h, number := p.place(group, data)
	x, found, err := p.shards[number].put(h, data)
	handle := memory.Handle(number)<<idBits | memory.Handle(x)
	if found {
		handle |= foundBit
	}
	return handle, err
}

// place returns the header of compressed data, and the number of its shard. Equal pages of a group meet in one.
func (p *Pool) place(group uint32, data []byte) (h header, shard int) {
	h = header{group: group, length: uint16(len(data)), refs: 1}
	var stripe uint32
	if group != 0 {
		hash := maphash.Bytes(p.seed, data)
		h.hash, stripe = uint32(hash)+group, uint32(hash>>32)
	} else {
		stripe = rand.Uint32()
	}
	return h, (headerSize+len(data)-1)/classStep*p.stripes + int(stripe%uint32(p.stripes))
}

// object takes a handle apart.
func (p *Pool) object(h memory.Handle) (*shard, id) {
	return &p.shards[h&^foundBit>>idBits], id(h & maxID)
}

// get decompresses an object.
func (p *Pool) get(h memory.Handle, page []byte) error {
	var data [maxData]byte
	s, x := p.object(h)
	n, err := lz4.UncompressBlock(s.read(x, &data), page)
	if err == nil && n != pageSize {
		err = lz4.ErrInvalidSourceShortBuffer
	}
	return err
}
