package offload

import (
	"encoding/binary"
	"math/bits"
)

// sum is a ones' complement sum of 16-bit words, over bytes in any number of
// pieces. It adds little-endian words: the sum of swapped words is the swapped sum.
type sum struct {
	value uint64
	odd   bool // the next byte is the second one of its word
}

// Sum is the ones' complement sum of the pieces and of one more word, as it stands in a header.
func Sum(word uint16, pieces ...[]byte) uint16 {
	var s sum
	for _, p := range pieces {
		s.add(p)
	}
	s.word(word)
	return s.total()
}

// Verify reports whether a word and the pieces, which contain their checksum, add up as they must.
func Verify(word uint16, first []byte, rest [][]byte) bool {
	var s sum
	s.add(first)
	for _, p := range rest {
		s.add(p)
	}
	s.word(word)
	return s.value%0xFFFF == 0
}

// IntactIPv4 verifies the checksum of an IPv4 header without options.
func IntactIPv4(ip []byte) bool {
	last := binary.LittleEndian.Uint32(ip[16:])
	a, b := binary.LittleEndian.Uint64(ip), binary.LittleEndian.Uint64(ip[8:])
	return (a>>32+a&0xFFFFFFFF+b>>32+b&0xFFFFFFFF+uint64(last))%0xFFFF == 0
}

// add goes on with these bytes.
func (s *sum) add(b []byte) {
	part := fold(vectorSum(b))
	if s.odd {
		part = bits.ReverseBytes16(part)
	}
	s.value += uint64(part)
	s.odd = s.odd != (len(b)%2 != 0)
}

// word adds a number as it stands in a header.
func (s *sum) word(v uint16) { s.value += swapped(v) }

func swapped(v uint16) uint64 { return uint64(bits.ReverseBytes16(v)) }

// total is the sum as it stands in a header.
func (s *sum) total() uint16 { return bits.ReverseBytes16(fold(s.value)) }

// checksum is what TCP and UDP write for the sum. It is never 0, which says in UDP
// that there is no checksum; FFFFH means the same number.
func (s *sum) checksum() uint16 {
	if c := ^s.total(); c != 0 {
		return c
	}
	return 0xFFFF
}

// plainSum adds up 64 bits at a time; the carry comes back in at the other end. The result has 33 bits.
func plainSum(b []byte) uint64 {
	var total, carry uint64
	for len(b) >= 32 {
		total, carry = bits.Add64(total, binary.LittleEndian.Uint64(b), carry)
		total, carry = bits.Add64(total, binary.LittleEndian.Uint64(b[8:]), carry)
		total, carry = bits.Add64(total, binary.LittleEndian.Uint64(b[16:]), carry)
		total, carry = bits.Add64(total, binary.LittleEndian.Uint64(b[24:]), carry)
		b = b[32:]
	}
	for len(b) >= 8 {
		total, carry = bits.Add64(total, binary.LittleEndian.Uint64(b), carry)
		b = b[8:]
	}
	var last uint64 // where a word is in it does not matter
	if len(b) >= 4 {
		last, b = uint64(binary.LittleEndian.Uint32(b)), b[4:]
	}
	if len(b) >= 2 {
		last, b = last+uint64(binary.LittleEndian.Uint16(b)), b[2:]
	}
	if len(b) == 1 {
		last += uint64(b[0])
	}
	total, carry = bits.Add64(total, last, carry)
	return total>>32 + total&0xFFFFFFFF + carry
}

// fold brings a sum down to one word.
func fold(v uint64) uint16 {
	// Adding the swapped halves leaves their sum, with its carry, in the upper one.
	w := uint32((v + bits.RotateLeft64(v, 32)) >> 32)
	return uint16((w + bits.RotateLeft32(w, 16)) >> 16)
}
