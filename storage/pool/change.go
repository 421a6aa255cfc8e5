package pool

// change is what the journal writes as a whole.
type change interface {
	length() int // in blocks
	isPacked() bool
	// each gives the records of each block, which are valid until it returns.
	each(func(records []byte))
}

func (r *records) length() int    { return len(r.blocks) }
func (r *records) isPacked() bool { return r.packed }

func (r *records) each(f func([]byte)) {
	for _, b := range r.blocks {
		f(b)
	}
}

// stream is a change that may be too large to be held in memory. It is encoded twice: each block
// says how many there are.
type stream struct {
	encode func(*records) // gives records of the same sizes each time
	blocks int
	packed bool
}

func newStream(encode func(*records)) *stream {
	s := &stream{encode: encode}
	s.packed = s.run(func([]byte) { s.blocks++ }).packed
	return s
}

func (s *stream) length() int         { return s.blocks }
func (s *stream) isPacked() bool      { return s.packed }
func (s *stream) each(f func([]byte)) { s.run(f) }

func (s *stream) run(f func([]byte)) *records {
	r := &records{full: f}
	s.encode(r)
	r.each(f)
	return r
}

// news are the changes that the journal does not have.
type news struct {
	records
	shares []sharedMap
}

// sharedMap stands for a recordShare for each run of frozen leaves.
type sharedMap struct {
	after  int // so many records of the news come before it
	id     uint32
	leaves []*leaf
}

// shared says that a volume without extents has got the frozen leaves that it has now.
func (n *news) shared(v *volume) { n.shares = append(n.shares, sharedMap{n.count, v.id, v.leafList()}) }

func (n *news) change() change {
	if len(n.shares) == 0 {
		return &n.records
	}
	return newStream(n.encode)
}

func (n *news) encode(r *records) {
	count, shares := 0, n.shares
	for _, b := range n.blocks {
		for len(b) > 0 {
			b = b[copy(r.add(recordSize(b)), b):]
			for count++; len(shares) > 0 && shares[0].after == count; shares = shares[1:] {
				eachRun(shares[0].leaves, func(l *leaf) *leaf { return l }, func(x run) {
					r.mapped(recordShare, shares[0].id, x.first, x.extent, x.count)
				})
			}
		}
	}
}
