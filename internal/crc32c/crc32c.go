package crc32c

import (
	"hash/crc32"
	"math/bits"
	"sync"
)

// Block is the length of the inputs of Three.
const Block = 4096

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC of p.
func Checksum(p []byte) uint32 { return Update(0, p) }

// Update returns a CRC after p has been added to it.
func Update(crc uint32, p []byte) uint32 {
	if hasInstruction && len(p) >= 3*Block {
		skip := skipTable()
		for ; len(p) >= 3*Block; p = p[3*Block:] {
			crcs := [3]uint32{crc}
			three(&crcs, (*[Block]byte)(p), (*[Block]byte)(p[Block:]), (*[Block]byte)(p[2*Block:]))
			crc = skip.apply(skip.apply(crcs[0])^crcs[1]) ^ crcs[2]
		}
	}
	return crc32.Update(crc, castagnoli, p)
}

// Three adds one block to each of three CRCs.
func Three(crcs *[3]uint32, a, b, c *[Block]byte) {
	if hasInstruction {
		three(crcs, a, b, c)
		return
	}
	for i, block := range [3]*[Block]byte{a, b, c} {
		crcs[i] = crc32.Update(crcs[i], castagnoli, block[:])
	}
}

// skipper carries a CRC over a block: Update(crc, block) is apply(crc) ^ Update(0, block), whatever the block holds.
// That function is linear, so it is the sum of one table's entry for each byte of the CRC.
type skipper [4][256]uint32

func (s *skipper) apply(crc uint32) uint32 {
	return s[0][byte(crc)] ^ s[1][byte(crc>>8)] ^ s[2][byte(crc>>16)] ^ s[3][crc>>24]
}

var skipTable = sync.OnceValue(func() *skipper {
	s, zeroes := new(skipper), make([]byte, Block)
	base := crc32.Checksum(zeroes, castagnoli)
	for i := range s {
		for value := uint32(1); value < 256; value++ {
			if lowest := uint32(1) << bits.TrailingZeros32(value); lowest != value {
				s[i][value] = s[i][lowest] ^ s[i][value^lowest]
			} else {
				s[i][value] = crc32.Update(value<<(8*i), castagnoli, zeroes) ^ base
			}
		}
	}
	return s
})
