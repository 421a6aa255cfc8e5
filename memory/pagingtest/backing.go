package pagingtest

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"ringo/memory"
	"ringo/memory/memorytest"
)

// Backing is the four parts together.
type Backing struct {
	Frames  *Frames
	Records *Records
	Store   *Store
	Swap    *Swap
}

// New makes a Backing without limits, whose swap completes each request at once.
func New(a *memorytest.Arena) *Backing {
	f := &Frames{Arena: a}
	f.limit.Store(math.MaxInt64)
	return &Backing{f, &Records{}, &Store{pages: map[memory.Handle][]byte{}}, &Swap{extents: map[memory.GPA]*extent{}}}
}

// Backing returns the argument for memory.NewDynamicSpace. The caller passes the Space's Wake to Frames.OnFree.
func (b *Backing) Backing() memory.Backing {
	return memory.Backing{Frames: b.Frames, Records: b.Records, Store: b.Store, Swap: b.Swap, PinQuota: math.MaxUint64}
}

// NewSpace makes a dynamic Space on b.
func (b *Backing) NewSpace(stage2 memory.Stage2, slots ...memory.Slot) (*memory.Space, error) {
	s, err := memory.NewDynamicSpace(b.Backing(), stage2, slots)
	if err == nil {
		b.Frames.OnFree(s.Wake)
	}
	return s, err
}

// Empty says what is still held, after the Space was closed.
func (b *Backing) Empty() error {
	if frames, pages, extents := b.Frames.Used(), b.Store.Len(), b.Swap.Extents(); frames != 0 || pages != 0 || extents != 0 {
		return fmt.Errorf("%d bytes of frames, %d compressed pages and %d swap extents are still held", frames, pages, extents)
	}
	if n := b.Records.Len(); n != 0 {
		return fmt.Errorf("%d frames of records are still held", n)
	}
	return nil
}

// Frames is a memory.FrameSource with a limit.
type Frames struct {
	*memorytest.Arena
	used, limit atomic.Int64
	wake        atomic.Pointer[func()]
}

// OnFree sets what is called when there may be a frame again.
func (f *Frames) OnFree(wake func()) { f.wake.Store(&wake) }

// SetLimit sets how many bytes may be out.
func (f *Frames) SetLimit(n uint64) {
	f.limit.Store(int64(n))
	f.notify()
}

// Used is how many bytes are out.
func (f *Frames) Used() uint64 { return uint64(f.used.Load()) }

func (f *Frames) notify() {
	if wake := f.wake.Load(); wake != nil {
		(*wake)()
	}
}

// Alloc implements memory.PageAllocator.
func (f *Frames) Alloc(s memory.PageSize) (memory.HPA, error) { return f.alloc(s, f.limit.Load()) }

// Overdraw implements memory.FrameSource.
func (f *Frames) Overdraw() (memory.HPA, error) { return f.alloc(memory.Page4K, math.MaxInt64) }

func (f *Frames) alloc(s memory.PageSize, limit int64) (h memory.HPA, err error) {
	err = memory.ErrNoFrames
	if f.used.Add(int64(s)) <= limit {
		h, err = f.Arena.Alloc(s)
	}
	if err != nil {
		f.used.Add(-int64(s))
	}
	return h, err
}

// Free implements memory.PageAllocator.
func (f *Frames) Free(h memory.HPA, s memory.PageSize) {
	f.Arena.Free(h, s)
	f.used.Add(-int64(s))
	f.notify()
}

// Incompressible is the first byte of the pages that a Store refuses.
const Incompressible = 0xFF

// Store is a memory.Store. It panics on a handle that it does not hold.
type Store struct {
	Full, Corrupt atomic.Bool

	mu    sync.Mutex // guards what follows
	pages map[memory.Handle][]byte
	last  memory.Handle
}

// Put implements memory.Store.
func (s *Store) Put(page []byte) (memory.Handle, error) {
	switch {
	case page[0] == Incompressible:
		return 0, memory.ErrIncompressible
	case s.Full.Load():
		return 0, memory.ErrNoFrames
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last++
	s.pages[s.last] = bytes.Clone(page)
	return s.last, nil
}

// Get implements memory.Store.
func (s *Store) Get(h memory.Handle, page []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	copy(page, s.held(h))
	if s.Corrupt.Load() {
		return errors.New("the compressed data is corrupt")
	}
	return nil
}

// Free implements memory.Store.
func (s *Store) Free(h memory.Handle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held(h)
	delete(s.pages, h)
}

func (s *Store) held(h memory.Handle) []byte {
	if s.pages[h] == nil {
		panic(fmt.Sprintf("the store has no handle %d", h))
	}
	return s.pages[h]
}

// Len is the number of pages that it holds.
func (s *Store) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pages)
}
