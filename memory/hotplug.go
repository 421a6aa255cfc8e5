package memory

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// Hotplug adds and removes the memory in a Space's Hotplug slots.
type Hotplug struct {
	space   *Space
	mu      sync.Mutex    // serializes Plug and Unplug
	plugged atomic.Uint64 // bytes
}

// Plug makes whole chunks of a Hotplug slot RAM; they read as zeros. Those that are plugged already
// stay as they are. If the Backing refuses, nothing has changed.
func (hp *Hotplug) Plug(g GPA, n uint64) error {
	hp.mu.Lock()
	defer hp.mu.Unlock()
	chunks, err := hp.chunks("plug", g, n)
	if err != nil {
		return err
	}
	size := hp.plugged.Load()
	for i := range chunks {
		if chunks[i].unplugged() {
			size += uint64(Page2M)
		}
	}
	if size == hp.plugged.Load() {
		return nil
	}
	if err := hp.resize(size); err != nil {
		return rangeError("plug", g, n, err)
	}
	for i := range chunks {
		if c := &chunks[i]; c.unplugged() {
			c.mu.Lock()
			c.whole.store(record(Zero))
			c.mu.Unlock()
		}
	}
	hp.plugged.Store(size)
	return nil
}

// Unplug discards whole chunks of a Hotplug slot, which are then no RAM. A chunk that is pinned, being
// evicted or accessed again meanwhile stays plugged, and is reported as ErrPinned after the rest is done.
// The caller holds no lock that an exit needs.
func (hp *Hotplug) Unplug(g GPA, n uint64) error {
	hp.mu.Lock()
	defer hp.mu.Unlock()
	chunks, err := hp.chunks("unplug", g, n)
	if err != nil {
		return err
	}
	err = hp.space.Discard(g, n)
	for i := range chunks {
		c := &chunks[i]
		c.mu.Lock()
		if c.touched() {
			err = rangeError("unplug", g, n, ErrPinned)
		} else if !c.unplugged() {
			c.whole.store(record(Unplugged))
			hp.plugged.Add(^uint64(Page2M - 1))
		}
		c.mu.Unlock()
	}
	_ = hp.resize(hp.plugged.Load()) // only growth is refused
	return err
}

// Plugged reports whether g is in a plugged chunk of a Hotplug slot.
func (hp *Hotplug) Plugged(g GPA) bool {
	sl := hp.space.slots.find(g)
	return sl != nil && sl.Hotplug && !sl.chunk(g).unplugged()
}

// plugOwned plugs the chunks that the VM's owner is about to fill: a snapshot or a live migration
// may bring the content before the state of the device.
func (hp *Hotplug) plugOwned(g GPA, n uint64) error {
	sl := hp.space.slots.find(g)
	if sl == nil || !sl.Hotplug || n == 0 {
		return nil
	}
	start := g &^ largeMask
	end := min(sl.end(), (g+GPA(min(n, sl.Size))+largeMask)&^largeMask)
	return hp.Plug(start, uint64(end-start))
}

func (c *chunk) unplugged() bool { return c.whole.load().state() == Unplugged }

func (hp *Hotplug) resize(plugged uint64) error {
	s := hp.space
	if s.pager.backing == nil || s.pager.backing.Resize == nil {
		return nil
	}
	return s.pager.backing.Resize(plugged)
}

func (hp *Hotplug) chunks(what string, g GPA, n uint64) ([]chunk, error) {
	sl := hp.space.slots.find(g)
	switch {
	case (uint64(g)|n)&largeMask != 0:
		return nil, rangeError(what, g, n, ErrAlignment)
	case sl == nil || !sl.Hotplug || n > uint64(sl.end()-g):
		return nil, rangeError(what, g, n, fmt.Errorf("outside the memory that can be hot-added: %w", ErrNotRAM))
	}
	first := uint64(g)>>largeShift - sl.first
	return sl.chunks[first : first+n>>largeShift], nil
}
