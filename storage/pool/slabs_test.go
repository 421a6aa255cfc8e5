package pool

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

const slab = 256 << 10

// slabs is the start of another disk, and grows up to all of that.
type slabs struct {
	block.Disk
	size  atomic.Uint64
	delay time.Duration // of each request

	mu  sync.Mutex
	log []block.Request
}

func newSlabs(d block.Disk, size uint64) *slabs {
	s := &slabs{Disk: d}
	s.size.Store(size)
	return s
}

func (s *slabs) Info() block.Info {
	info := s.Disk.Info()
	info.Size = s.size.Load()
	return info
}

func (s *slabs) Submit(queue int, batch []*block.Request) {
	info := s.Info()
	for _, r := range batch {
		s.mu.Lock()
		s.log = append(s.log, block.Request{Op: r.Op, Offset: r.Offset, Length: r.Length, FUA: r.FUA})
		s.mu.Unlock()
		if err := info.Check(r); err != nil {
			r.Finish(err, false)
		} else if s.delay > 0 {
			time.AfterFunc(s.delay, func() { s.Disk.Submit(queue, []*block.Request{r}) })
		} else {
			s.Disk.Submit(queue, []*block.Request{r})
		}
	}
}

// changes returns the requests but reads since its last call.
func (s *slabs) changes() (list []block.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.log {
		if r.Op != block.Read {
			list = append(list, r)
		}
	}
	s.log = nil
	return list
}

func (s *slabs) grow(size uint64) error {
	if size = (size + slab - 1) / slab * slab; size > s.Disk.Info().Size {
		return block.ErrNoSpace
	}
	s.size.Store(max(size, s.size.Load()))
	return nil
}

func (s *slabs) open(t require.TestingT, o Elastic) *Pool {
	if o.Grow == nil {
		o.Grow = s.grow
	}
	p, err := OpenElastic(s, o)
	require.NoError(t, err)
	return p
}

// oldSlabs is an empty pool of the smallest size, on a disk with old data.
func oldSlabs(t require.TestingT, most int, extent uint64) *slabs {
	s := newSlabs(ram.NewBytes(fill(0xee, most), false), 3*slab)
	require.NoError(t, CreateElastic(s, extent))
	return s
}

func withVolume(t require.TestingT, p *Pool, size uint64) *Disk {
	require.NoError(t, p.Create("a", size))
	return use(t, p, "a")
}

func contentOf(t require.TestingT, d block.Disk) []byte {
	data := make([]byte, d.Info().Size)
	require.NoError(t, block.ReadAt(d, data, 0))
	return data
}

// async returns the channel on which a request's result comes.
func async(d block.Disk, r *block.Request) <-chan error {
	return background(func() error { return block.Do(d, r) })
}

func writeOf(b byte, at, n uint64) *block.Request {
	return &block.Request{Op: block.Write, Offset: at, Length: n, Pieces: [][]byte{fill(b, int(n))}}
}
