package diskio

import (
	"math/bits"

	"ringo/storage/block"
)

// Pages of a queue for data that the device cannot reach where it lies.
const (
	bounces   = 8
	pageBytes = 4096
)

// cursor is a place in a request's pieces.
type cursor struct{ piece, off int }

// gather finds the segments of a command's data, as far as the device takes them, in
// whole sectors. It gives the bytes, 0 if there is no room for them now.
func (q *queue) gather(id int, o *operation) int {
	l, reach := q.limits, q.limits.Reach
	if q.windows != nil {
		reach = 0 // the windows are within it
	}
	limit := min(o.r.Length-o.at, l.Bytes)
	at := o.cursor
	n := uint64(0)
	end := uint64(0)
	pieces := o.r.Pieces
	q.segments = q.segments[:0]
	for n < limit && len(q.segments) < l.Segments {
		p := pieces[at.piece][at.off:]
		if len(p) == 0 {
			at.piece, at.off = at.piece+1, 0
			continue
		}
		addr, follow := q.mem.Addr(p)
		run := min(uint64(follow), limit-n)
		if (addr|run)&(l.Align-1) != 0 || reach != 0 && addr+run > reach || l.Whole && n > 0 && (addr|end)&(l.Cut-1) != 0 {
			break
		}
		if q.windows != nil {
			at, fit := q.windows.Map(id, addr, int(run), o.r.Op == block.Read)
			if fit == 0 {
				break
			}
			addr, run = at, uint64(fit)
		}
		for run > 0 && len(q.segments) < l.Segments {
			part := run
			if l.Cut != 0 {
				part = min(run, l.Cut-addr&(l.Cut-1))
			}
			q.segments = append(q.segments, Segment{addr, part})
			addr = addr + part
			run = run - part
			n = n + part
			at.off = at.off + int(part)
		}
		end = addr
	}
	if cut := n & uint64(o.disk.info.Sector-1); cut != 0 {
		n -= cut
		q.shorten(cut)
		at = o.cursor
		at.forward(pieces, int(n))
	}
	if n == 0 {
		if q.windows != nil {
			q.windows.Close(id)
			q.windows.Settle()
		}
		return q.bounced(&q.slots[id], o)
	}
	if q.windows != nil {
		q.windows.Show(id)
	}
	o.cursor = at
	return int(n)
}

// shorten takes bytes off the end of the segments.
func (q *queue) shorten(bytes uint64) {
	for bytes > 0 {
		last := &q.segments[len(q.segments)-1]
		k := min(bytes, last.Bytes)
		bytes -= k
		last.Bytes -= k
		if last.Bytes == 0 {
			q.segments = q.segments[:len(q.segments)-1]
		}
	}
}

// bounced takes a page of the queue for the next sectors.
func (q *queue) bounced(s *slot, o *operation) int {
	if q.bounces == 0 {
		return 0 // somebody's command has it, and wakes those who wait
	}
	i := bits.TrailingZeros32(q.bounces)
	s.bounce = 1 << i
	q.bounces &^= s.bounce
	s.from, s.bytes = o.cursor, int(min(o.r.Length-o.at, pageBytes, q.limits.Bytes))
	q.segments = append(q.segments[:0], Segment{q.bounce.Addr + uint64(i)*pageBytes, uint64(s.bytes)})
	if o.r.Op == block.Write {
		s.from.copy(o.r.Pieces, q.page(i)[:s.bytes], true)
	}
	o.cursor.forward(o.r.Pieces, s.bytes)
	return s.bytes
}

func (q *queue) page(i int) []byte { return q.bounce.Bytes[i*pageBytes : (i+1)*pageBytes] }

// unbounce gives the page back, after its data went where a read wants it.
func (q *queue) unbounce(s *slot, o *operation) {
	if o.r.Op == block.Read && o.err == nil {
		s.from.copy(o.r.Pieces, q.page(bits.TrailingZeros32(s.bounce))[:s.bytes], false)
	}
	q.bounces |= s.bounce
	s.bounce = 0
}

// forward moves the cursor by n bytes.
func (c *cursor) forward(pieces [][]byte, n int) {
	for n > 0 {
		k := min(n, len(pieces[c.piece])-c.off)
		n -= k
		c.off += k
		if c.off == len(pieces[c.piece]) {
			c.piece, c.off = c.piece+1, 0
		}
	}
}

// copy fills page with the pieces' bytes from c on, or the other way round.
func (c cursor) copy(pieces [][]byte, page []byte, in bool) {
	for len(page) > 0 {
		p := pieces[c.piece][c.off:]
		n := min(len(p), len(page))
		if in {
			copy(page, p[:n])
		} else {
			copy(p, page[:n])
		}
		page = page[n:]
		c.piece, c.off = c.piece+1, 0
	}
}
