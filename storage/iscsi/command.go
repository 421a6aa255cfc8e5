package iscsi

// command is the state of a SCSI command that a session has in flight.
type command struct {
	tag, cmdSN uint32
	slot       int
	active     bool
	write      bool
	abortSent  bool   // ABORT TASK was sent for it
	n          uint32 // bytes of its data
	got        uint32 // bytes that have arrived, or that the target has asked for
	batch      uint64 // the last one with some of its data
	r2t        r2t
	cursor     cursor
}

// r2t is the part of a write that the target has asked for and not yet been sent.
type r2t struct {
	transfer, from, n, number uint32
}

// cursor goes through a command's data, which is transferred in order.
type cursor struct {
	pieces [][]byte
	skip   uint64
}

// next returns the next bytes, at most n.
func (c *cursor) next(n int) []byte {
	for c.skip >= uint64(len(c.pieces[0])) {
		c.skip, c.pieces = c.skip-uint64(len(c.pieces[0])), c.pieces[1:]
	}
	p := c.pieces[0][c.skip:]
	p = p[:min(n, len(p))]
	c.skip += uint64(len(p))
	return p
}

func (c *cursor) advance(n int) {
	for n > 0 {
		n -= len(c.next(n))
	}
}

func (c *cursor) read(to []byte) {
	for len(to) > 0 {
		to = to[copy(to, c.next(len(to))):]
	}
}

func (c *cursor) write(from []byte) {
	for len(from) > 0 {
		from = from[copy(c.next(len(from)), from):]
	}
}
