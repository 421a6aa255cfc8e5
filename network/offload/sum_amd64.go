package offload

import "golang.org/x/sys/cpu"

// Below minVector the plain loop is faster. Beyond maxVector sumAVX2 would overflow.
const minVector, maxVector = 96, 64 << 10

// sumAVX2 adds up the 16-bit words of n bytes. n is even, and at least 32.
//
//go:noescape
func sumAVX2(p *byte, n int) uint64

// vectorSum is the ones' complement sum of little-endian words, in 33 bits.
func vectorSum(b []byte) uint64 {
	n := len(b)
	if n < minVector || n > maxVector || !cpu.X86.HasAVX2 {
		return plainSum(b)
	}
	return sumAVX2(&b[0], n&^1) + uint64(b[n-1])*uint64(n&1)
}
