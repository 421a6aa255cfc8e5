package tcp

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestBurstAfterShrinking: the peer of an idle connection has learned that the window is small again.
func TestBurstAfterShrinking(t *testing.T) {
	onPair(t, faults{delay: time.Millisecond}, func(t *testing.T, p *pair) {
		a, b := p.connect()
		burst := func(size int64, readAfter time.Duration) time.Duration {
			go func() { _, _ = a.Write(make([]byte, size)) }()
			time.Sleep(readAfter)
			begun := time.Now()
			_, err := io.CopyN(io.Discard, b, size)
			require.NoError(t, err)
			return time.Since(begun)
		}
		burst(4<<20, 0)
		rest(4 * shrinkInterval)
		require.Less(t, burst(1<<20, 7*time.Second), minTimeout)
		require.Zero(t, p.hosts[0].Stats().Retransmitted)
	})
}
