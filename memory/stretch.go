package memory

// Stretch returns how many bytes from the page at g on, at most n, have a content of their
// own, or, with held false, how many read as zeros without a frame. g must be in a slot that
// holds all n. The answer ends at a multiple of 2 MiB at the latest.
func (s *Space) Stretch(g GPA, n uint64) (size uint64, held bool) {
	sl := s.slots.find(g)
	if sl == nil {
		return n, false
	}
	n = min(n, uint64(g&^largeMask+GPA(Page2M)-g))
	c := sl.chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.pages.Load()
	if p == nil {
		return n, c.whole.load().holds()
	}
	i := pageIndex(g)
	held = p[i].load().holds()
	for size = uint64(Page4K); size < n; size += uint64(Page4K) {
		i++
		if p[i].load().holds() != held {
			break
		}
	}
	return min(size, n), held
}
