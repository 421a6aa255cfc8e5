package pool

// change is one atomic journal transaction.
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

// stream is a change that may be too large to be held in memory.
type stream struct {
	encode func(*records) // gives records of the same sizes each time
	blocks int
	packed bool
}

// newStream encodes a change once, for its length: each block says how many there are.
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

// pendingChanges are the changes that are not in the journal yet.
type pendingChanges struct {
	records
	shares []sharedMap
}

func newPendingChanges() *pendingChanges {
	return &pendingChanges{initial: make([]byte, 0, 7*mapSize)}
}

// sharedMap stands for a recordShare for each run of frozen leaves.
type sharedMap struct {
	after  int // the number of pending records before it
	id     uint32
	leaves []*leaf
}

// shared records that a volume without extents has got the frozen leaves that it has now.
func (n *pendingChanges) shared(v *volume) {
	n.shares = append(n.shares, sharedMap{n.count, v.id, v.leafList()})
}

func (n *pendingChanges) change() change {
	if len(n.shares) == 0 {
		return &n.records
	}
	return newStream(n.encode)
}

func (n *pendingChanges) encode(r *records) {
	count, shares := 0, n.shares
	for _, b := range n.blocks {
		for len(b) > 0 {
			b = r.addFirst(b)
			for count++; len(shares) > 0 && shares[0].after == count; shares = shares[1:] {
				eachRun(shares[0].leaves, func(l *leaf) *leaf { return l }, func(x run) {
					r.mapped(recordShare, shares[0].id, x.first, x.extent, x.count)
				})
			}
		}
	}
}
