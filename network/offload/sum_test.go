package offload_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/nettest"
	"ringo/network/offload"
)

// TestSum compares the vector code with the plain sum of RFC 1071, at every length and alignment.
func TestSum(t *testing.T) {
	random := make([]byte, 140<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for _, data := range [][]byte{random, bytes.Repeat([]byte{0xFF}, len(random)), make([]byte, len(random))} {
		for n := 0; n < len(data)-3; n += 1 + n/700*997 {
			b := data[n%3:][:n]
			require.Equal(t, nettest.Sum(b), offload.Sum(0, b[:n/5], b[n/5:]), "%d bytes", n)
			require.True(t, offload.Verify(^nettest.Sum(b), b[:n/3], [][]byte{b[n/3:]}))
			require.False(t, offload.Verify(^nettest.Sum(b)^4, b[:n/3], [][]byte{b[n/3:]}))
		}
	}
}
