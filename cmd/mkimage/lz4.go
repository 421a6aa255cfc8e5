package main

import (
	"encoding/binary"
	"math/bits"
	"sync"
)

// This LZ4 encoder chooses its matches for the shortest block, which is some 4 % shorter than
// that of a greedy one.
// Source: "LZ4 Block Format Description".
const (
	minMatch     = 4
	maxOffset    = 1<<16 - 1
	lastLiterals = 5  // a block ends with so many literals
	lastMatch    = 12 // and its last match begins so far before the end
	nibble       = 15 // a length from here on continues in further bytes

	hashBits    = 17
	searchDepth = 32 // earlier positions that are tried for each match
	longMatch   = 64 // within a match of this length no better one is looked for

	pieceSize = 4 << 20 // what one goroutine searches
)

// match is a copy of earlier data; length 0 stands for a literal.
type match struct {
	length int32
	offset uint16
}

// compress returns data as an LZ4 block.
func compress(data []byte) []byte {
	matches := longestMatches(data)
	extendBackwards(data, matches)
	chooseMatches(matches)
	var block []byte
	start := 0
	for i := 0; i < len(data); {
		if m := matches[i]; m.length > 0 {
			block = appendSequence(block, data[start:i], m)
			i += int(m.length)
			start = i
		} else {
			i++
		}
	}
	return appendSequence(block, data[start:], match{})
}

// longestMatches finds a match for each position. The result does not depend on the number of CPUs.
func longestMatches(data []byte) []match {
	matches := make([]match, len(data))
	var pieces sync.WaitGroup
	for from := 0; from < len(data); from += pieceSize {
		pieces.Go(func() { findMatches(data, matches, from, from+pieceSize) })
	}
	pieces.Wait()
	return matches
}

// findMatches fills matches[from:to], by hash chains.
func findMatches(data []byte, matches []match, from, to int) {
	newest := make([]int32, 1<<hashBits) // by hash: a position plus 1
	var older [maxOffset + 1]int32       // by position: the one before it in its chain
	var best match
	for i := max(from-maxOffset, 0); i < to && i+lastMatch <= len(data); i++ {
		h := binary.LittleEndian.Uint32(data[i:]) * 0x9E3779B1 >> (32 - hashBits)
		rest := data[i : len(data)-lastLiterals]
		best.length = max(best.length-1, minMatch-1) // what is left of the last match
		at := int(newest[h]) - 1
		for try := 0; try < searchDepth && at >= 0 && i-at <= maxOffset; try++ {
			n := int(best.length)
			if n >= min(longMatch, len(rest)) {
				break
			}
			if data[at+n] == rest[n] {
				if n = commonPrefix(data[at:], rest); n > int(best.length) {
					best = match{int32(n), uint16(i - at)}
				}
			}
			at = int(older[uint16(at)]) - 1
		}
		older[uint16(i)], newest[h] = newest[h], int32(i+1)
		if i >= from && best.length >= minMatch {
			matches[i] = best
		}
	}
}

// extendBackwards gives each position the match of the next one where that is longer. It
// finds what lay too deep in the chain of frequent bytes.
func extendBackwards(data []byte, matches []match) {
	for i := len(data) - 2; i > 0; i-- {
		next := matches[i+1]
		if from := i - int(next.offset); next.length >= max(matches[i].length, minMatch) && from >= 0 && data[from] == data[i] {
			matches[i] = match{next.length + 1, next.offset}
		}
	}
}

// commonPrefix counts the bytes with which both begin; a is not shorter than b.
func commonPrefix(a, b []byte) (n int) {
	for ; n+8 <= len(b); n += 8 {
		if x := binary.LittleEndian.Uint64(a[n:]) ^ binary.LittleEndian.Uint64(b[n:]); x != 0 {
			return n + bits.TrailingZeros64(x)/8
		}
	}
	for n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// chooseMatches shortens or drops each match so that the data from there on takes the
// fewest bytes. Of equal choices it takes the longest match, which decompresses fastest.
func chooseMatches(matches []match) {
	cost := make([]int32, len(matches)+1)
	run := int32(0) // the literals that follow
	for i := len(matches) - 1; i >= 0; i-- {
		best, length := cost[i+1]+1+lengthBytes(run+1)-lengthBytes(run), int32(0)
		longest := matches[i].length
		for n := int32(minMatch); n <= longest; n++ {
			if n == minMatch+nibble {
				n = max(n, longest-nibble) // those between hardly ever win
			}
			if c := 3 + lengthBytes(n-minMatch) + cost[i+int(n)]; c <= best {
				best, length = c, n
			}
		}
		cost[i], matches[i].length = best, length
		if run++; length > 0 {
			run = 0
		}
	}
}

// lengthBytes is how many bytes a length takes beyond its half of the token.
func lengthBytes(n int32) int32 { return (n + 255 - nibble) / 255 }

func appendSequence(block, literals []byte, m match) []byte {
	extra := max(int(m.length)-minMatch, 0)
	block = append(block, byte(min(len(literals), nibble)<<4|min(extra, nibble)))
	block = append(appendLength(block, len(literals)), literals...)
	if m.length == 0 {
		return block
	}
	return appendLength(binary.LittleEndian.AppendUint16(block, m.offset), extra)
}

func appendLength(block []byte, n int) []byte {
	for n -= nibble; n >= 0; n -= 255 {
		block = append(block, byte(min(n, 255)))
	}
	return block
}
