package zpool

import (
	"encoding/binary"
	"math/bits"
)

// Of the LZ4 block format.
const (
	minMatch = 4
	// No match begins within matchMargin of the end, and the last literalMargin bytes are literals.
	matchMargin, literalMargin = 12, 5
	// A length of tokenMax goes on in further bytes.
	tokenMax = 15
)

const (
	// Hashing more bytes than minMatch passes over the shortest matches, which save little and slow a fault.
	hashBytes, hashBits, hashFactor = 6, 12, 0x9e3779b97f4a7c15
	// The search takes longer steps after each 1<<skipShift places without a match.
	skipShift = 6
)

// compressor makes LZ4 blocks of whole pages. Equal pages give equal blocks. Its arrays have fixed
// sizes, so the search needs no bounds checks; the library's, for any input, is much slower.
type compressor struct {
	page  [pageSize + 8]byte
	table [1 << hashBits]uint16 // where a hash was last seen
	block [maxData + pageSize]byte
}

// compress is nil if the block would be larger than maxData. The result is valid until the next call.
func (c *compressor) compress(page []byte) []byte {
	copy(c.page[:pageSize], page)
	clear(c.table[:])
	block, anchor := c.block[:0], uint(0)
	for len(block) <= maxData {
		at, from := c.search(max(anchor, 1))
		if at == 0 {
			block = appendLiterals(block, c.page[anchor:pageSize], 0)
			break
		}
		end := c.extend(at+minMatch, from+minMatch)
		for at > anchor && from > 0 && c.page[at-1] == c.page[from-1] {
			at, from = at-1, from-1
		}
		block = appendRun(block, c.page[anchor:at], at-from, end-at)
		anchor = end
	}
	if len(block) > maxData {
		return nil
	}
	return block
}

// search finds the next place whose first bytes occur earlier; 0 if there is none.
func (c *compressor) search(start uint) (at, from uint) {
	for at, misses := start, uint(1<<skipShift); at <= uint(pageSize-matchMargin); at, misses = at+misses>>skipShift, misses+1 {
		word := c.load(at)
		seen := &c.table[word*(hashFactor<<(64-8*hashBytes)%(1<<64))>>(64-hashBits)]
		from, *seen = uint(*seen), uint16(at)
		if uint32(c.load(from)) == uint32(word) {
			return at, from
		}
	}
	return 0, 0
}

// extend returns the end of a match.
func (c *compressor) extend(at, from uint) uint {
	const limit = uint(pageSize - literalMargin)
	for ; at < limit; at, from = at+8, from+8 {
		if differs := c.load(at) ^ c.load(from); differs != 0 {
			return min(at+uint(bits.TrailingZeros64(differs))/8, limit)
		}
	}
	return limit
}

func (c *compressor) load(at uint) uint64 {
	return binary.LittleEndian.Uint64(c.page[at%uint(pageSize):])
}

// appendRun adds literals and a match. The decoder copies a match that overlaps itself a byte at a time,
// so a long one becomes several, each from a multiple of its period that lies further back than it is long.
func appendRun(block, literals []byte, period, length uint) []byte {
	const short = 16
	for done, offset := uint(0), period; ; offset, literals = (done/period+1)*period, nil {
		n := max(offset-1, short)
		if done+n+short > length {
			n = length - done
		}
		block = appendLiterals(block, literals, n-minMatch)
		block = appendLength(append(block, byte(offset), byte(offset>>8)), n-minMatch)
		done += n
		if done == length {
			return block
		}
	}
}

// appendLiterals begins a sequence, whose match is by so much longer than minMatch.
func appendLiterals(block, literals []byte, match uint) []byte {
	n := uint(len(literals))
	return append(appendLength(append(block, byte(min(n, tokenMax)<<4|min(match, tokenMax))), n), literals...)
}

// appendLength adds what a token does not hold of a length.
func appendLength(block []byte, n uint) []byte {
	if n < tokenMax {
		return block
	}
	for n -= tokenMax; n >= 255; n -= 255 {
		block = append(block, 255)
	}
	return append(block, byte(n))
}
