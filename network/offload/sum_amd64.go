package offload

import "golang.org/x/sys/cpu"

const (
	blockSize = 32
	// Below minVector the plain loop is faster. Beyond maxVector biasedSum would overflow.
	minVector, maxVector = 4 * blockSize, 64 << 10
)

// biasedSum adds up the 16-bit words of so many blocks, each less 8000H, with AVX2.
//
//go:noescape
func biasedSum(p *byte, blocks int) int32

// vectorWords sums the beginning of b, and returns what is left.
func vectorWords(b []byte) (total uint64, rest []byte) {
	for len(b) >= minVector && cpu.X86.HasAVX2 {
		n := min(len(b), maxVector) &^ (blockSize - 1)
		total += uint64(int64(biasedSum(&b[0], n/blockSize)) + int64(n/2)*0x8000)
		b = b[n:]
	}
	return total, b
}
