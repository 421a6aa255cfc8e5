package memory

import (
	"context"
	"errors"
	"fmt"
)

// Keeper carries frames from one start of Ringo to the next, without a copy.
type Keeper interface {
	// Hold keeps the next start from freeing an allocated frame. A frame of 2 MiB may have been split.
	Hold(HPA, PageSize)
	// IsKept reports whether the last start has held a frame, and nobody has claimed it.
	IsKept(HPA, PageSize) bool
	// Claim makes such a frame the caller's, as if from Alloc. It reports false for any other.
	Claim(HPA, PageSize) bool
	// Release frees the kept frames that nobody has claimed, and undoes each Hold.
	Release()
}

// Adopter is a FrameSource that can be charged for a frame which it has not allocated.
type Adopter interface{ Adopt(PageSize) }

// ErrNotKept says that the last start has not held a frame, or that it has an owner already.
var ErrNotKept = errors.New("the frame was not kept")

// ChunkFrames are the frames of a slot within an aligned 2 MiB.
type ChunkFrames struct {
	GPA   GPA // the slot's first address in those 2 MiB
	Large HPA // one frame for all of it; 0 if Pages has them
	// Pages has the frame of each page of the 2 MiB, or 0.
	Pages [entryCount]HPA
}

// MakeResident stops eviction until Reclaimer.Hold(false), and fetches the evicted pages back.
func (s *Space) MakeResident(ctx context.Context) error {
	s.reclaimer.Hold(true)
	if !s.Dynamic() {
		return nil
	}
	return s.eachChunk(func(sl *slot, c *chunk, start GPA) error {
		cells := c.pages.Load()
		for i := 0; cells != nil && i < entryCount; i++ {
			g := start&^largeMask + GPA(i)<<pageShift
			if state, _ := s.State(g); state < Evicting {
				continue
			}
			if err := s.waiters.insist(func() error { return s.fault(sl, g, Read) }, ctx.Err); err != nil {
				return rangeError("fetch", g, uint64(Page4K), err)
			}
		}
		return ctx.Err()
	})
}

// eachChunk calls f with each chunk and the slot's first address in it.
func (s *Space) eachChunk(f func(sl *slot, c *chunk, start GPA) error) error {
	for _, sl := range s.slots.all() {
		for i := range sl.chunks {
			if err := f(sl, &sl.chunks[i], max(sl.GPA, GPA(sl.first+uint64(i))<<largeShift)); err != nil {
				return err
			}
		}
	}
	return nil
}

// HandOver holds all frames for the next start, and tells f of each chunk that has some. The Space stays as it is. It is
// resident, and neither a vCPU nor a device runs.
func (s *Space) HandOver(k Keeper, f func(*ChunkFrames) error) error {
	var frames ChunkFrames
	return s.eachChunk(func(_ *slot, c *chunk, start GPA) error {
		if !c.touched() {
			return nil
		}
		frames.GPA = start
		if err := c.hold(k, &frames); err != nil {
			return rangeError("hand over", start, uint64(Page2M), err)
		}
		return f(&frames)
	})
}

// hold holds the frames of a touched chunk, and lists them.
func (c *chunk) hold(k Keeper, to *ChunkFrames) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mapsLarge() {
		to.Large = c.cellOf(0).load().frame()
		k.Hold(to.Large, Page2M)
		return nil
	}
	to.Large = 0
	cells := c.pages.Load()
	for i := range cells {
		switch r := cells[i].load(); {
		case r.present():
			to.Pages[i] = r.frame()
			k.Hold(r.frame(), Page4K)
		case r.holds():
			return ErrPaging
		default:
			to.Pages[i] = 0
		}
	}
	return nil
}

// Empty frees all frames, also those of ROM, before Adopt. No vCPU or device has run.
func (s *Space) Empty() error {
	d := s.NewDiscarder()
	defer d.Finish()
	for _, sl := range s.slots.all() {
		if err := d.slot(sl); err != nil {
			return fmt.Errorf("empty memory %q: %w", sl.Name, err)
		}
	}
	return nil
}

// Adopt claims the frames that HandOver has listed. It changes no content, so after an error another start can try again.
func (s *Space) Adopt(k Keeper, frames *ChunkFrames) error {
	g := frames.GPA
	sl := s.slots.find(g)
	if sl == nil {
		return rangeError("adopt", g, uint64(Page4K), ErrNotRAM)
	}
	if err := s.hotplug.plugOwned(g, uint64(Page4K)); err != nil {
		return err
	}
	c := sl.chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	var err error
	switch {
	case c.touched():
		err = ErrOverlap
	case s.pager.pageable(sl):
		err = s.pager.ensurePaging(sl, c)
	}
	if err == nil && frames.Large != 0 {
		err = s.adoptLarge(k, sl, c, frames)
	} else if err == nil {
		err = s.adoptPages(k, sl, c, frames)
	}
	if err != nil {
		return rangeError("adopt", g, uint64(Page2M), err)
	}
	s.pager.oldArrived.Store(true)
	return nil
}

func (s *Space) adoptLarge(k Keeper, sl *slot, c *chunk, frames *ChunkFrames) error {
	if !s.large || !sl.holds2M(frames.GPA) {
		return ErrPageSize
	}
	if err := s.frames.claim(k, frames.Large, Page2M); err != nil {
		return err
	}
	switch {
	case c.paging == nil:
		c.whole.store(presentRecord(frames.Large))
	case s.frames.source.Split(frames.Large):
		s.pager.install(c, frames.Large)
	default:
		s.frames.give(frames.Large, Page2M)
		return ErrPageSize
	}
	return nil
}

func (s *Space) adoptPages(k Keeper, sl *slot, c *chunk, frames *ChunkFrames) error {
	s.pager.pagesOf(c)
	for i, h := range &frames.Pages {
		if h == 0 {
			continue
		}
		if g := frames.GPA&^largeMask + GPA(i)<<pageShift; uint64(g-sl.GPA) >= sl.Size {
			return ErrNotRAM
		}
		if err := s.frames.claim(k, h, Page4K); err != nil {
			return err
		}
		s.pager.set(c, uint64(i), presentRecord(h))
	}
	s.noteSmall(sl, frames.GPA)
	return nil
}

// claim takes a kept frame. The quota is not asked, since the VM has had the frame within it.
func (fa *frameAccount) claim(k Keeper, h HPA, size PageSize) error {
	if !k.Claim(h, size) {
		return ErrNotKept
	}
	fa.used.Add(uint64(size))
	if source, ok := fa.source.(Adopter); ok {
		source.Adopt(size)
	}
	return nil
}
