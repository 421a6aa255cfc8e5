package inflate

import "math/bits"

const (
	maxCodeBits = 15
	tableBits   = 11
	tableMask   = 1<<tableBits - 1
	maxSymbols  = 288
)

// entry is a decoded symbol. Zero stands for an invalid one, and in a table for a longer code too.
type entry uint32

// The low six bits of an entry are the length of its code.
const (
	isLiteral entry = 1 << 6
	isEnd     entry = 1 << 7
	isRange   entry = 1 << 15 // a length or a distance
)

func (e entry) codeBits() uint  { return uint(e & 63) }
func (e entry) extraBits() uint { return uint(e >> 8 & 15) }
func (e entry) value() int      { return int(e >> 16) }

func literal(symbol int) entry { return isLiteral | entry(symbol)<<16 }

func span(base, extraBits int) entry { return isRange | entry(base)<<16 | entry(extraBits)<<8 }

// literalOrLength returns the meaning of a symbol of the first alphabet (RFC 1951, section 3.2.5).
func literalOrLength(symbol int) entry {
	switch i := symbol - 257; {
	case symbol < 256:
		return literal(symbol)
	case symbol == 256:
		return isEnd
	case i < 8:
		return span(3+i, 0)
	case i < 28:
		return span(3+(4+i%4)<<(i/4-1), i/4-1)
	case i == 28:
		return span(258, 0)
	}
	return 0
}

// distance returns the meaning of a symbol of the second alphabet.
func distance(symbol int) entry {
	switch {
	case symbol < 4:
		return span(1+symbol, 0)
	case symbol < 30:
		return span(1+(2+symbol%2)<<(symbol/2-1), symbol/2-1)
	}
	return 0
}

// code is a canonical Huffman code.
type code struct {
	table  [1 << tableBits]entry // by the next bits of the input
	counts [maxCodeBits + 1]int  // of the codes of each length
	sorted [maxSymbols]entry     // in the order of their codes
}

// build makes the code for the lengths of its symbols. It reports whether the code is complete, or has at
// most one symbol, of one bit.
func (c *code) build(lengths []uint8, meaning func(symbol int) entry) bool {
	clear(c.counts[:])
	for _, n := range lengths {
		c.counts[n]++
	}
	var next [maxCodeBits + 1]int // in sorted
	free, used := 1, 0
	for n := 1; n <= maxCodeBits; n++ {
		if free = 2*free - c.counts[n]; free < 0 {
			return false
		}
		next[n], used = used, used+c.counts[n]
	}
	if free > 0 && used != c.counts[1] {
		return false
	}
	for symbol, n := range lengths {
		if n == 0 {
			continue
		}
		e := meaning(symbol)
		if e != 0 {
			e |= entry(n)
		}
		c.sorted[next[n]] = e
		next[n]++
	}
	// The table for codes of up to n bits is two copies of the table for n-1 bits, with the n-bit codes filled into its
	// gaps.
	c.table[0] = 0
	word, sorted := uint16(0), c.sorted[:]
	for n := 1; n <= tableBits; n++ {
		copy(c.table[1<<(n-1):], c.table[:1<<(n-1)])
		for _, e := range sorted[:c.counts[n]] {
			c.table[bits.Reverse16(word)>>(16-n)] = e
			word++
		}
		word, sorted = word<<1, sorted[c.counts[n]:]
	}
	return true
}

// search decodes a symbol bit by bit.
func (c *code) search(input uint64) entry {
	offset, first := 0, 0 // the code's rank among codes of its length, and where those begin in sorted
	for _, count := range c.counts[1:] {
		if offset = offset<<1 | int(input&1); offset < count {
			return c.sorted[first+offset]
		}
		offset, first, input = offset-count, first+count, input>>1
	}
	return 0
}
