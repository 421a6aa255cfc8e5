package crypt

// cursor is a position in the pieces of a request.
type cursor struct {
	rest []byte // of the current piece
	next [][]byte
}

func cursorAt(pieces [][]byte, offset uint64) cursor {
	c := cursor{next: pieces}
	for offset > 0 {
		offset -= uint64(len(c.take(offset)))
	}
	return c
}

func (c *cursor) skipEmpty() {
	for len(c.rest) == 0 {
		c.rest, c.next = c.next[0], c.next[1:]
	}
}

// take returns at most n bytes of one piece.
func (c *cursor) take(n uint64) (b []byte) {
	c.skipEmpty()
	n = min(n, uint64(len(c.rest)))
	b, c.rest = c.rest[:n], c.rest[n:]
	return b
}

// sectors takes whole sectors from the current piece, at most n bytes. sector is a power of two. The result is empty if
// the next sector spans pieces.
func (c *cursor) sectors(sector, n uint64) []byte {
	c.skipEmpty()
	return c.take(min(n, uint64(len(c.rest))) &^ (sector - 1))
}

func (c *cursor) gather(to []byte) {
	for len(to) > 0 {
		to = to[copy(to, c.take(uint64(len(to)))):]
	}
}

func (c *cursor) scatter(from []byte) {
	for len(from) > 0 {
		from = from[copy(c.take(uint64(len(from))), from):]
	}
}
