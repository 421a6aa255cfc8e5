package pagingtest

import (
	"bytes"
	"errors"
	"slices"
	"sync"

	"ringo/memory"
)

const (
	pageSize  = int(memory.Page4K)
	chunkMask = memory.GPA(memory.Page2M - 1)
	writeRoom = 300 // less than a chunk, so that writes are cut short
)

// Swap is a memory.Swap. A request reaches the medium only when it completes. As with authenticated
// encryption, a read fails unless the medium has the page that was added last before the read began.
type Swap struct {
	mu      sync.Mutex // guards what follows
	extents map[memory.GPA]*extent
	tags    uint64
	held    bool
	pending []func(error)
}

type extent struct {
	want   map[memory.GPA]uint64
	medium map[memory.GPA]sealed
}

type sealed struct {
	tag  uint64
	page []byte
}

// Hold makes requests wait for Complete. False completes those that wait, and later ones at once.
func (s *Swap) Hold(hold bool) {
	s.mu.Lock()
	s.held = hold
	s.mu.Unlock()
	for !hold && s.Complete(0, nil) {
	}
}

// Pending is the number of requests that wait.
func (s *Swap) Pending() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.pending)
}

// Complete ends waiting request number i with a result; false if there is none.
func (s *Swap) Complete(i int, err error) bool {
	s.mu.Lock()
	if i >= len(s.pending) {
		s.mu.Unlock()
		return false
	}
	f := s.pending[i]
	s.pending = slices.Delete(s.pending, i, i+1)
	s.mu.Unlock()
	f(err)
	return true
}

// Extents is the number of chunks that have one.
func (s *Swap) Extents() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.extents)
}

func (s *Swap) submit(f func(error)) {
	s.mu.Lock()
	held := s.held
	if held {
		s.pending = append(s.pending, f)
	}
	s.mu.Unlock()
	if !held {
		f(nil)
	}
}

// Begin implements memory.Swap.
func (s *Swap) Begin(chunk memory.GPA, pages int) (memory.SwapWrite, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.extents[chunk] == nil {
		s.extents[chunk] = &extent{map[memory.GPA]uint64{}, map[memory.GPA]sealed{}}
	}
	return &write{s, s.extents[chunk], min(pages, writeRoom), map[memory.GPA]sealed{}}, nil
}

// Read implements memory.Swap.
func (s *Swap) Read(g memory.GPA, pages int, done func([]byte, error)) {
	s.mu.Lock()
	e, want := s.extents[g&^chunkMask], make([]uint64, pages)
	for i := 0; e != nil && i < pages; i++ {
		want[i] = e.want[g+memory.GPA(i*pageSize)]
	}
	s.mu.Unlock()
	s.submit(func(err error) {
		var p []byte
		s.mu.Lock()
		for i := 0; err == nil && i < pages; i++ {
			if at := g + memory.GPA(i*pageSize); want[i] == 0 || e.medium[at].tag != want[i] {
				err = errors.New("authentication failed")
			} else {
				p = append(p, e.medium[at].page...)
			}
		}
		s.mu.Unlock()
		done(p, err)
	})
}

// Release implements memory.Swap.
func (s *Swap) Release(chunk memory.GPA) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.extents, chunk)
}

type write struct {
	swap   *Swap
	extent *extent
	room   int
	pages  map[memory.GPA]sealed
}

func (w *write) Room() int { return w.room }

func (w *write) Add(g memory.GPA, page []byte) {
	if len(w.pages) == w.room {
		panic("a write to swap has more pages than room")
	}
	w.swap.mu.Lock()
	defer w.swap.mu.Unlock()
	w.swap.tags++
	w.extent.want[g], w.pages[g] = w.swap.tags, sealed{w.swap.tags, bytes.Clone(page)}
}

func (w *write) Start(done func(error)) {
	w.swap.submit(func(err error) {
		w.swap.mu.Lock()
		for g, p := range w.pages {
			if err == nil {
				w.extent.medium[g] = p
			}
		}
		w.swap.mu.Unlock()
		done(err)
	})
}
