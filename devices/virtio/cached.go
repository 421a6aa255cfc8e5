package virtio

import "ringo/memory"

// The fast path of Pop, for what most chains are: one descriptor of a packed ring, direct or
// indirect, whose table and Head lie in frames that were used lately, and whose buffers fit the
// lists that the Chain has from earlier use. It reports no error. Whatever it declines is read
// again and judged by the general path.

// Flags of a packed descriptor, in its second word.
const (
	wordNext     = descNext << 48
	wordWrite    = descWrite << 48
	wordIndirect = descIndirect << 48
)

// takeCached moves the next chain to c, if there is one and it is of that kind.
func (r *packed) takeCached(q *Queue, c *Chain) (taken, available bool) {
	addr, half := q.in.At(areaDesc).LoadPair(uint64(r.next.at) * 16)
	if !r.next.available(uint16(half >> 48)) {
		return false, false
	}
	var table [][2]uint64
	size := uint64(uint32(half))
	switch half & (wordNext | wordIndirect) {
	case 0:
		table = [][2]uint64{{addr, half}}
	case wordIndirect:
		if p := q.near.Cached(memory.GPA(addr), size); p != nil && size%16 == 0 {
			table = memory.Pairs(p)
		}
	}
	kind := &q.device.kind
	if len(table) == 0 || len(table) > kind.Chain {
		return false, true
	}

	// Each word of the table is loaded once.
	out := c.Out[:cap(c.Out)]
	n := 0
	for ; n < len(table) && n < len(out); n++ {
		word := table[n][1]
		if word&(wordWrite|wordIndirect) != 0 {
			break
		}
		out[n] = Buffer{memory.GPA(table[n][0]), uint64(uint32(word))}
	}
	rest, room := table[n:], uint64(0)
	if len(rest) > cap(c.In) {
		return false, true
	}
	in := c.In[:len(rest)]
	for i := range rest {
		word := rest[i][1]
		if word&(wordWrite|wordIndirect) != wordWrite {
			return false, true
		}
		in[i] = Buffer{memory.GPA(rest[i][0]), uint64(uint32(word))}
		room += uint64(uint32(word))
	}

	if n == 0 {
		c.Head = c.Head[:0]
	} else if kind.Head > inlineHead {
		from := q.near.Cached(out[0].GPA, uint64(kind.Head))
		if from == nil || cap(c.Head) < kind.Head || out[0].Len < uint64(kind.Head) {
			return false, true
		}
		c.Head = c.Head[:kind.Head]
		copy(c.Head, from)
	} else if kind.Head != 0 {
		from := q.near.Cached(out[0].GPA, inlineHead) // what follows the Head is not used
		if from == nil || cap(c.Head) != inlineHead || out[0].Len < uint64(kind.Head) {
			return false, true
		}
		c.head = [inlineHead]byte(from)
		c.Head = c.Head[:kind.Head]
	}
	c.Out = c.Out[:n]
	c.In = c.In[:len(rest)]
	c.room, c.id, c.slots = room, uint16(half>>32), 1
	r.next.advance(1, r.size)
	return true, true
}
