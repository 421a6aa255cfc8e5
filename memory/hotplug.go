package memory

import "fmt"

// Plug makes whole chunks of a Hotplug slot RAM; they read as zeros. Those that are plugged already
// stay as they are. If the Backing refuses, nothing has changed.
func (s *Space) Plug(g GPA, n uint64) error {
	s.plugMu.Lock()
	defer s.plugMu.Unlock()
	chunks, err := s.hotplugChunks("plug", g, n)
	if err != nil {
		return err
	}
	size := s.plugged.Load()
	for i := range chunks {
		if chunks[i].unplugged() {
			size += uint64(Page2M)
		}
	}
	if size == s.plugged.Load() {
		return nil
	}
	if err := s.resize(size); err != nil {
		return rangeError("plug", g, n, err)
	}
	for i := range chunks {
		if c := &chunks[i]; c.unplugged() {
			c.mu.Lock()
			c.whole.store(record(Zero))
			c.mu.Unlock()
		}
	}
	s.plugged.Store(size)
	return nil
}

// Unplug discards whole chunks of a Hotplug slot, which are then no RAM. A chunk that is pinned, being
// evicted or accessed again meanwhile stays plugged, and is reported as ErrPinned after the rest is done.
// The caller holds no lock that an exit needs.
func (s *Space) Unplug(g GPA, n uint64) error {
	s.plugMu.Lock()
	defer s.plugMu.Unlock()
	chunks, err := s.hotplugChunks("unplug", g, n)
	if err != nil {
		return err
	}
	err = s.Discard(g, n)
	for i := range chunks {
		c := &chunks[i]
		c.mu.Lock()
		if c.touched() {
			err = rangeError("unplug", g, n, ErrPinned)
		} else if !c.unplugged() {
			c.whole.store(record(Unplugged))
			s.plugged.Add(^uint64(Page2M - 1))
		}
		c.mu.Unlock()
	}
	_ = s.resize(s.plugged.Load()) // only growth is refused
	return err
}

// Plugged tells whether g is in a plugged chunk of a Hotplug slot.
func (s *Space) Plugged(g GPA) bool {
	sl := s.find(g)
	return sl != nil && sl.Hotplug && !sl.chunk(g).unplugged()
}

// plugOwned plugs the chunks that the VM's owner is about to fill: a snapshot or a live migration
// may bring the content before the state of the device.
func (s *Space) plugOwned(g GPA, n uint64) error {
	sl := s.find(g)
	if sl == nil || !sl.Hotplug || n == 0 {
		return nil
	}
	start := g &^ largeMask
	end := min(sl.end(), (g+GPA(min(n, sl.Size))+largeMask)&^largeMask)
	return s.Plug(start, uint64(end-start))
}

func (c *chunk) unplugged() bool { return c.whole.load().state() == Unplugged }

func (s *Space) resize(plugged uint64) error {
	if s.backing == nil || s.backing.Resize == nil {
		return nil
	}
	return s.backing.Resize(plugged)
}

func (s *Space) hotplugChunks(what string, g GPA, n uint64) ([]chunk, error) {
	sl := s.find(g)
	switch {
	case (uint64(g)|n)&largeMask != 0:
		return nil, rangeError(what, g, n, ErrAlignment)
	case sl == nil || !sl.Hotplug || n > uint64(sl.end()-g):
		return nil, rangeError(what, g, n, fmt.Errorf("outside the memory that can be hot-added: %w", ErrNotRAM))
	}
	first := uint64(g)>>largeShift - sl.first
	return sl.chunks[first : first+n>>largeShift], nil
}
