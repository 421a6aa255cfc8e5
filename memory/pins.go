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
	n     uint64
	write bool
	chunk *chunk
	cell  *cell
}

// Add pins [a, a+n) and appends its pieces. All that was pinned before stays so
// after an error. It may wait for a frame.
func (p *Pins) Add(s *Space, a GPA, n uint64, write bool) error {
	p.space = s
	if sl := s.find(a); sl != nil && n != 0 && n <= uint64(sl.end()-a) && !(write && sl.ReadOnly) {
		// Mostly it is present, and in one frame.
		c := sl.chunk(a)
		if h, cell := s.pinPresent(c, a, n); cell != nil {
			p.ranges = append(p.ranges, pinRange{a, n, write, c, cell})
			p.pieces = append(p.pieces, s.bytes(h, n))
			return nil
		}
	}
	return p.addFrames(a, n, write)
}

// addFrames is Add frame by frame.
func (p *Pins) addFrames(a GPA, n uint64, write bool) error {
	s := p.space
	if err := s.contains(a, n, write); err != nil {
		return rangeError("pin", a, n, err)
	}
	for n > 0 {
		piece, err := s.pinSome(a, n)
		if err != nil {
			return rangeError("pin", a, n, err)
		}
		c := s.find(a).chunk(a)
		c.mu.Lock()
		cell := c.cellOf(a)
		c.mu.Unlock()
		p.pieces = append(p.pieces, piece)
		p.ranges = append(p.ranges, pinRange{a, uint64(len(piece)), write, c, cell})
		a, n = a+GPA(len(piece)), n-uint64(len(piece))
	}
	return nil
}

// pinPresent pins [g, g+n) if it lies in one frame that is present, and gives its address
// and its record; nil if not.
func (s *Space) pinPresent(c *chunk, g GPA, n uint64) (HPA, *cell) {
	c.mu.Lock()
	cell, off, size := &c.whole, uint64(g)&largeMask, uint64(Page2M)
	r := cell.load()
	if !r.present() {
		if pages := c.pages.Load(); pages != nil {
			cell, off, size = &pages[pageIndex(g)], uint64(g)&pageMask, uint64(Page4K)
			if r = cell.load(); r.present() && c.paging != nil {
				c.paging.touch(pageIndex(g))
			}
		}
	}
	ok := r.present() && n <= size-off && r.pins() < recordMaxPins && !s.closed.Load()
	if ok {
		cell.store(r + recordPin)
	}
	c.mu.Unlock()
	if !ok {
		return 0, nil
	}
	return r.frame() + HPA(off), cell
}

// Pieces are the pinned bytes in the order in which they were added. They are
// good until Release; the slice itself is used again after it.
func (p *Pins) Pieces() [][]byte { return p.pieces }

// Release lets all frames go. Those that were pinned to be written are marked
// dirty.
func (p *Pins) Release() {
	for i := range p.ranges {
		r := &p.ranges[i]
		if r.write && p.space.logs.Load() != nil {
			p.space.mark(r.gpa, r.n)
		}
		r.chunk.mu.Lock()
		r.cell.store(r.cell.load() - recordPin)
		r.chunk.mu.Unlock()
	}
	p.ranges, p.pieces = p.ranges[:0], p.pieces[:0]
	if p.reserved != 0 {
		p.unreserve()
	}
}

// Bytes of heap for a piece.
const (
	pinRangeBytes = 40
	pieceBytes    = 24
)

// PinsSize is the most heap that Pins take for that many pieces, with the spare capacity
// that append leaves.
func PinsSize(pieces int) uint64 { return uint64(pieces*3/2+256) * (pinRangeBytes + pieceBytes) }

// Size is the heap that p takes now. Release keeps it for the next request.
func (p *Pins) Size() uint64 { return uint64(cap(p.ranges)*pinRangeBytes + cap(p.pieces)*pieceBytes) }
