package memory

import (
	"fmt"
	"sync/atomic"
	"time"
)

// Space is a VM's physical memory. It implements Guest.
//
// Every 2 MiB has a lock of its own, which is held to change records or the
// stage-2 entries of that chunk, and never while waiting for a frame. Reading
// a record takes no lock: a frame is freed only when each Section that was
// open when it went has been left.
//
// A Space itself serves faults and accesses. Its other jobs have types of their own, which hold
// their state and locks. The first five do not know the Space.
type Space struct {
	stage2 Stage2
	large  bool // the stage-2 table takes pages of 2 MiB
	closed atomic.Bool

	slots   slotList
	logs    dirtyLogs
	frames  frameAccount
	waiters waitQueue
	pager   pager

	pinQuota  pinQuota
	reclaimer Reclaimer
	postCopy  PostCopy
	hotplug   Hotplug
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
	s := &Space{stage2: stage2, large: stage2.MaxPage() >= Page2M}
	s.waiters = waitQueue{closed: &s.closed, made: time.Now()}
	s.frames = frameAccount{alloc: alloc, stage2: stage2, waiters: &s.waiters, records: &s.pager.records, quota: quota}
	s.pager = pager{frames: &s.frames, waiters: &s.waiters, remote: &s.postCopy.source, made: time.Now()}
	s.reclaimer.collapseWanted = make(chan struct{}, 1)
	s.logs.slots = &s.slots
	s.logs.writes, _ = stage2.(WriteLogger)
	s.reclaimer.space, s.postCopy.space, s.hotplug.space = s, s, s
	s.slots.list.Store(new([]*slot))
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

// Reclaimer returns the part that evicts pages.
func (s *Space) Reclaimer() *Reclaimer { return &s.reclaimer }

// PostCopy returns the part that receives a post-copy migration.
func (s *Space) PostCopy() *PostCopy { return &s.postCopy }

// Hotplug returns the part that adds and removes memory.
func (s *Space) Hotplug() *Hotplug { return &s.hotplug }

// Size is the number of bytes of RAM, with what is plugged.
func (s *Space) Size() uint64 {
	n := s.hotplug.plugged.Load()
	for _, sl := range s.slots.all() {
		if !sl.ReadOnly && !sl.movable() && !sl.Hotplug {
			n += sl.Size
		}
	}
	return n
}

// Slots are the ranges that hold RAM or ROM, in ascending order. A Movable is at its home.
func (s *Space) Slots() (out []Slot) {
	for _, sl := range s.slots.all() {
		out = append(out, sl.Slot)
	}
	return out
}

// Used is the number of bytes that the VM holds in frames.
func (s *Space) Used() uint64 { return s.frames.used.Load() }

// Overhead is the number of bytes of records.
func (s *Space) Overhead() uint64 {
	n := s.pager.records.bytes.Load()
	for _, sl := range s.slots.all() {
		n += uint64(len(sl.chunks)) * chunkBytes
	}
	return n
}

// State returns where the content of the page at g is; false if g is not in a
// slot.
func (s *Space) State(g GPA) (State, bool) {
	sl := s.slots.find(g)
	if sl == nil {
		return Absent, false
	}
	c := sl.chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cellOf(g).load().state(), true
}

// Close frees every frame. No vCPU runs any more and every pin was released;
// if not it is ErrPinned and nothing has changed.
func (s *Space) Close() error {
	if s.closed.Swap(true) {
		return nil
	}
	for _, sl := range s.slots.all() {
		if n := sl.pins(); n > 0 {
			s.closed.Store(false)
			return fmt.Errorf("close memory %q: %d pins are held: release them first: %w", sl.Name, n, ErrPinned)
		}
	}
	s.Wake()
	s.reclaimer.Hold(true)
	d := s.NewDiscarder()
	defer d.Finish()
	for _, sl := range s.slots.all() {
		if err := d.slot(sl); err != nil {
			return fmt.Errorf("close memory %q: %w", sl.Name, err)
		}
		s.pager.dropBusy(sl)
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
