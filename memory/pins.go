package memory

// Pins hold the frames behind the data of one request, such as a disk's, until
// Release, and are then used for the next: after the first few requests, none
// allocates. One goroutine at a time uses them.
type Pins struct {
	space    *Space
	ranges   []pinRange
	pieces   [][]byte
	reserved uint64 // of the pin quota
}

// pinRange is a piece that is pinned, and the record that counts it. That stays
// the frame's, because a pinned frame keeps its size.
type pinRange struct {
	gpa   GPA
	n     uint32
	write bool
	cell  *cell
}

// Add pins [a, a+n) and appends its pieces. All that was pinned before stays so
// after an error. It may wait for a frame.
func (p *Pins) Add(s *Space, a GPA, n uint64, write bool) error {
	if p.space != s {
		p.space = s
	}
	sl := s.slots.find(a)
	if sl == nil || n == 0 || write && sl.ReadOnly {
		return p.addFrames(a, n, write)
	}
	// Mostly it is present, and in one frame.
	c := sl.chunk(a)
	c.mu.Lock()
	cell, off, size := &c.whole, uint64(a)&largeMask, uint64(Page2M)
	if pages := c.pages.Load(); pages != nil {
		cell, off, size = &pages[pageIndex(a)], uint64(a)&pageMask, uint64(Page4K)
	}
	r := cell.load()
	if !r.present() || n > size-off || r.pins() == recordMaxPins || s.closed.Load() {
		c.mu.Unlock()
		return p.addFrames(a, n, write)
	}
	cell.pin()
	if c.paging != nil {
		c.paging.touch(pageIndex(a))
	}
	c.mu.Unlock()
	p.ranges = append(p.ranges, pinRange{a, uint32(n), write, cell})
	p.pieces = append(p.pieces, s.frames.bytes(r.frame()+HPA(off), n))
	return nil
}

// addFrames pins a range frame by frame.
func (p *Pins) addFrames(a GPA, n uint64, write bool) error {
	s := p.space
	if err := s.slots.contains(a, n, write); err != nil {
		return rangeError("pin", a, n, err)
	}
	for n > 0 {
		piece, err := s.pinSome(a, n)
		if err != nil {
			return rangeError("pin", a, n, err)
		}
		c := s.slots.find(a).chunk(a)
		c.mu.Lock()
		cell := c.cellOf(a)
		c.mu.Unlock()
		p.pieces = append(p.pieces, piece)
		p.ranges = append(p.ranges, pinRange{a, uint32(len(piece)), write, cell})
		a, n = a+GPA(len(piece)), n-uint64(len(piece))
	}
	return nil
}

// Pieces are the pinned bytes in the order in which they were added. They are
// good until Release; the slice itself is used again after it.
func (p *Pins) Pieces() [][]byte { return p.pieces }

// Release lets all frames go. Those that were pinned to be written are marked
// dirty.
func (p *Pins) Release() {
	if len(p.ranges) != 0 && p.space.logs.views.Load() != nil {
		p.mark()
	}
	for _, r := range p.ranges {
		r.cell.unpin()
	}
	p.ranges, p.pieces = p.ranges[:0], p.pieces[:0]
	if p.reserved != 0 {
		p.unreserve()
	}
}

// mark records the pages pinned for writing in the dirty logs.
func (p *Pins) mark() {
	for _, r := range p.ranges {
		if r.write {
			p.space.logs.mark(r.gpa, uint64(r.n))
		}
	}
}

// Bytes of heap for a piece.
const (
	pinRangeBytes = 24
	pieceBytes    = 24
)

// PinsSize is the most heap that Pins take for that many pieces, with the spare capacity
// that append leaves.
func PinsSize(pieces int) uint64 { return uint64(pieces*3/2+256) * (pinRangeBytes + pieceBytes) }

// Size is the heap that p takes now. Release keeps it for the next request.
func (p *Pins) Size() uint64 { return uint64(cap(p.ranges)*pinRangeBytes + cap(p.pieces)*pieceBytes) }
