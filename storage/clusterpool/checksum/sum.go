package checksum

import (
	"hash/crc32"

	"ringo/internal/crc32c"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Salt is random for each volume, so that no checksum is valid that an earlier user of its slabs has left behind.
type Salt uint64

// seed returns the initial CRC for a position. It differs for any two positions that are less than 2^32 apart.
func (s Salt) seed(position uint64) uint32 { return uint32(position) ^ uint32(s) }

func finish(crc uint32) Sum { return max(Sum(crc), Exempt+1) }

// Of computes the checksum of a block. number is the block's position in the volume.
func (s Salt) Of(number uint64, block []byte) Sum {
	return finish(crc32.Update(s.seed(number), castagnoli, block[:Block]))
}

// Blocks reads pieces of any lengths block by block.
type Blocks struct {
	Piece  []byte // what is left of the current piece
	Pieces [][]byte
}

// whole returns the next block, if that lies in one piece.
func (b *Blocks) whole() *[Block]byte {
	if len(b.Piece) == 0 {
		b.Piece, b.Pieces = b.Pieces[0], b.Pieces[1:]
	}
	if len(b.Piece) < Block {
		return nil
	}
	block := (*[Block]byte)(b.Piece)
	b.Piece = b.Piece[Block:]
	return block
}

// update adds the next block to a CRC.
func (b *Blocks) update(crc uint32) uint32 {
	for left := Block; left > 0; {
		if len(b.Piece) == 0 {
			b.Piece, b.Pieces = b.Pieces[0], b.Pieces[1:]
		}
		n := min(left, len(b.Piece))
		crc, b.Piece, left = crc32.Update(crc, castagnoli, b.Piece[:n]), b.Piece[n:], left-n
	}
	return crc
}

// Compute fills in the checksums of the next blocks, whose numbers begin with first.
func (s Salt) Compute(first uint64, b *Blocks, sums []Sum) {
	for len(sums) > 0 {
		n := 1
		if len(sums) >= 3 && s.computeThree(first, b, (*[3]Sum)(sums)) {
			n = 3
		} else {
			sums[0] = finish(b.update(s.seed(first)))
		}
		first, sums = first+uint64(n), sums[n:]
	}
}

// computeThree computes the checksums of the next three blocks at once. If one of them spans pieces, it consumes
// nothing and reports false.
func (s Salt) computeThree(first uint64, b *Blocks, sums *[3]Sum) bool {
	var blocks [3]*[Block]byte
	ahead := *b
	for i := range blocks {
		if blocks[i] = ahead.whole(); blocks[i] == nil {
			return false
		}
	}
	crcs := [3]uint32{s.seed(first), s.seed(first + 1), s.seed(first + 2)}
	crc32c.Three(&crcs, blocks[0], blocks[1], blocks[2])
	*b, *sums = ahead, [3]Sum{finish(crcs[0]), finish(crcs[1]), finish(crcs[2])}
	return true
}

// Batch is how many checksums are computed at a time, on the stack.
const Batch = 48

// Matches reports whether some whole blocks have the wanted checksums. first is the number of the first block. A block
// whose checksum is Unknown matches unless strict is set.
func (s Salt) Matches(first uint64, pieces [][]byte, want []Sum, strict bool) bool {
	var batch [Batch]Sum
	for b := (Blocks{Pieces: pieces}); len(want) > 0; {
		have := batch[:min(Batch, len(want))]
		s.Compute(first, &b, have)
		for i, sum := range have {
			if w := want[i]; w != sum && (w > Exempt || w == Unknown && strict) {
				return false
			}
		}
		first, want = first+uint64(len(have)), want[len(have):]
	}
	return true
}
