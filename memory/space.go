package memory

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Space is a VM's physical memory. It implements Guest.
//
// Every 2 MiB has a lock of its own, which is held to change records or the
// stage-2 entries of that chunk, and never while waiting for a frame. Reading
// a record takes no lock: a frame is freed only when each Section that was
// open when it went has been left.
type Space struct {
	alloc  PageAllocator
	stage2 Stage2
	writes WriteLogger // stage2, if it is one, or nil
	slots  atomic.Pointer[[]*slot]
	large  bool // the stage-2 table takes pages of 2 MiB
	quota  uint64
	made   time.Time

	backing  *Backing      // nil unless it is dynamic
	tracker  AccessTracker // stage2, if the Space is dynamic and the processor sets accessed bits
	lostMu   sync.Mutex    // guards onLost, and is held during its call
	onLost   func(error)
	onGap    func(gapKind)
	remote   atomic.Pointer[func(GPA)]
	waiters  waitQueue
	reclaim  reclaim
	counters counters
	pinQuota pinQuota

	plugMu  sync.Mutex // serializes Plug and Unplug
	plugged atomic.Uint64

	used    atomic.Uint64 // bytes in frames
	records atomic.Uint64 // bytes in page records
	closed  atomic.Bool
	freed   atomic.Uint64 // how often frames were freed
	readers readers

	logsMu sync.Mutex                 // also serializes changes of the slots
	logs   atomic.Pointer[[]*logView] // started dirty logs
}

var _ Guest = (*Space)(nil)

// NewSpace makes the memory of a VM out of slots, which may come in any order
// but must not overlap. Frames come from alloc as they are touched and are
// entered in stage2, which the caller closes after the Space; nil stands for
// a VM that no processor runs. The VM may hold quota bytes in frames, 0 for
// no limit.
func NewSpace(alloc PageAllocator, stage2 Stage2, slots []Slot, quota uint64) (*Space, error) {
	if stage2 == nil {
		stage2 = noStage2{}
	}
	s := &Space{alloc: alloc, stage2: stage2, quota: quota, large: true, made: time.Now()}
	s.writes, _ = stage2.(WriteLogger)
	if m, ok := stage2.(interface{ MaxPage() PageSize }); ok {
		s.large = m.MaxPage() >= Page2M
	}
	s.slots.Store(new([]*slot))
	if err := s.addSlots(slots); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Space) addSlots(slots []Slot) error {
	for _, sl := range slots {
		if err := s.AddSlot(sl); err != nil {
			return err
		}
	}
	return nil
}

// Size is the number of bytes of RAM, with what is plugged.
func (s *Space) Size() uint64 {
	n := s.plugged.Load()
	for _, sl := range s.list() {
		if !sl.ReadOnly && !sl.movable() && !sl.Hotplug {
			n += sl.Size
		}
	}
	return n
}

// Slots are the ranges that hold RAM or ROM, in ascending order. A Movable is at its home.
func (s *Space) Slots() (out []Slot) {
	for _, sl := range s.list() {
		out = append(out, sl.Slot)
	}
	return out
}

// Used is the number of bytes that the VM holds in frames.
func (s *Space) Used() uint64 { return s.used.Load() }

// Overhead is the number of bytes of records.
func (s *Space) Overhead() uint64 {
	n := s.records.Load()
	for _, sl := range s.list() {
		n += uint64(len(sl.chunks)) * chunkBytes
	}
	return n
}

// State tells where the content of the page at g is; false if g is not in a
// slot.
func (s *Space) State(g GPA) (State, bool) {
	sl := s.find(g)
	if sl == nil {
		return Absent, false
	}
	c := sl.chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cellOf(g).load().state(), true
}

// find is the slot that holds g, or nil.
func (s *Space) find(g GPA) *slot {
	for _, sl := range s.list() {
		if uint64(g-sl.GPA) < sl.Size {
			return sl
		}
	}
	return nil
}

// contains tells whether every byte of [g, g+n) is in a slot, and in one that
// a guest may write if write is set.
func (s *Space) contains(g GPA, n uint64, write bool) error {
	for {
		sl := s.find(g)
		switch {
		case sl == nil:
			return ErrNotRAM
		case write && sl.ReadOnly:
			return ErrReadOnly
		case n <= uint64(sl.end()-g):
			return nil
		}
		n -= uint64(sl.end() - g)
		g = sl.end()
	}
}

// Close frees every frame. No vCPU runs any more and every pin was released;
// if not it is ErrPinned and nothing has changed.
func (s *Space) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	for _, sl := range s.list() {
		if n := sl.pins(); n > 0 {
			s.closed.Store(false)
			return fmt.Errorf("close memory %q: %d pins are held: release them first: %w", sl.Name, n, ErrPinned)
		}
	}
	s.Wake()
	s.HoldReclaim(true)
	d := s.NewDiscarder()
	defer d.Finish()
	for _, sl := range s.list() {
		if err := d.slot(sl); err != nil {
			return fmt.Errorf("close memory %q: %w", sl.Name, err)
		}
	}
	return nil
}

// pins counts the slot's pins. closed is set: there will be no more.
func (s *slot) pins() (n uint64) {
	for i := range s.chunks {
		n += s.chunks[i].pins()
	}
	return n
}

func (c *chunk) pins() (n uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n = c.whole.load().pins()
	if p := c.pages.Load(); p != nil {
		for i := range p {
			n += p[i].load().pins()
		}
	}
	return n
}
