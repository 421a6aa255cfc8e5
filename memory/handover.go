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
	// HoldPages is Hold for each frame of a list.
	HoldPages(*PageFrames)
	// IsKept reports whether the last start has held a frame, and nobody has claimed it.
	IsKept(HPA, PageSize) bool
	// Claim makes such a frame the caller's, as if from Alloc. It reports false for any other.
	Claim(HPA, PageSize) bool
	// ClaimPages is Claim for each frame of a list, and returns their number. If one is not kept, it claims none.
	ClaimPages(*PageFrames) (claimed int, ok bool)
	// Release frees the kept frames that nobody has claimed, and undoes each Hold.
	Release()
}

// PageFrames has the frame of each page of a chunk, or 0. A large guest has millions, so they pass in such lists.
type PageFrames [entryCount]HPA

// Adopter is a FrameSource that can be charged for frames which it has not allocated.
type Adopter interface{ Adopt(bytes uint64) }

// ErrNotKept says that the last start has not held a frame, or that it has an owner already.
var ErrNotKept = errors.New("the frame was not kept")

// ChunkFrames are the frames of a slot within an aligned 2 MiB.
type ChunkFrames struct {
	GPA   GPA // the slot's first address in those 2 MiB
	Large HPA // one frame for all of it; 0 if Pages has them
	Pages PageFrames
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
	cells, pages := c.pages.Load(), &to.Pages
	for i := range cells {
		switch r := cells[i].load(); {
		case r.present():
			pages[i] = r.frame()
		case r.holds():
			return ErrPaging
		default:
			pages[i] = 0
		}
	}
	k.HoldPages(pages)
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
	if !k.Claim(frames.Large, Page2M) {
		return ErrNotKept
	}
	s.frames.adopt(uint64(Page2M))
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
	if !sl.holds2M(frames.GPA) && !frames.within(sl) {
		return ErrNotRAM
	}
	claimed, ok := k.ClaimPages(&frames.Pages)
	if !ok {
		return ErrNotKept
	}
	s.frames.adopt(uint64(claimed) * uint64(Page4K))
	cells := s.pager.pagesOf(c)
	for i, h := range &frames.Pages {
		if h != 0 {
			cells[i].store(presentRecord(h))
		}
	}
	if c.paging != nil {
		c.paging.resident = frames.Pages.present(claimed)
	}
	s.noteSmall(sl, frames.GPA)
	return nil
}

// within reports whether a slot has all pages that have a frame.
func (frames *ChunkFrames) within(sl *slot) bool {
	for i, h := range &frames.Pages {
		if g := frames.GPA&^largeMask + GPA(i)<<pageShift; h != 0 && uint64(g-sl.GPA) >= sl.Size {
			return false
		}
	}
	return true
}

// present returns the pages that have a frame, of which there are n.
func (p *PageFrames) present(n int) (pages PageSet) {
	if n == entryCount {
		return allPages
	}
	for i, h := range p {
		if h != 0 {
			pages.add(uint64(i))
		}
	}
	return pages
}

// adopt counts claimed frames. The quota is not asked, since the VM has had them within it.
func (fa *frameAccount) adopt(bytes uint64) {
	fa.used.Add(bytes)
	if source, ok := fa.source.(Adopter); ok {
		source.Adopt(bytes)
	}
}
