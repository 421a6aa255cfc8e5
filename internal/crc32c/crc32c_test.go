package crc32c

import (
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func randomBytes(n int) []byte {
	p := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(p)
	return p
}

func TestUpdateAgreesWithTheStandardLibrary(t *testing.T) {
	data, random := randomBytes(10*Block), rand.New(rand.NewPCG(1, 2))
	for _, length := range []int{0, 1, Block, 3*Block - 1, 3 * Block, 3*Block + 1, 6 * Block, 9*Block + 100} {
		for offset := range 300 {
			p, crc := data[offset:][:length], random.Uint32()
			require.Equal(t, crc32.Update(crc, castagnoli, p), Update(crc, p), "%d bytes at %d", length, offset)
		}
	}
	require.EqualValues(t, 0xE3069283, Checksum([]byte("123456789")), "the polynomial's check value")
}

func TestThreeKeepsItsBlocksApart(t *testing.T) {
	data, crcs := randomBytes(3*Block), [3]uint32{7, 8, 9}
	var want [3]uint32
	for i, crc := range crcs {
		want[i] = crc32.Update(crc, castagnoli, data[i*Block:][:Block])
	}
	Three(&crcs, (*[Block]byte)(data), (*[Block]byte)(data[Block:]), (*[Block]byte)(data[2*Block:]))
	require.Equal(t, want, crcs)
}
