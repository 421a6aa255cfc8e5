package tcp

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// lateRead returns how long a reader that begins late needs for so many bytes.
func lateRead(t *testing.T, from, to *Conn, size int64, late time.Duration) time.Duration {
	go func() { _, _ = from.Write(make([]byte, size)) }()
	time.Sleep(late)
	begun := time.Now()
	_, err := io.CopyN(io.Discard, to, size)
	require.NoError(t, err)
	return time.Since(begun)
}

// TestBurstAfterShrinking: the peer of an idle connection has learned that the window is small again.
func TestBurstAfterShrinking(t *testing.T) {
	onPair(t, faults{delay: time.Millisecond}, func(t *testing.T, p *pair) {
		a, b := p.connect()
		lateRead(t, a, b, 4<<20, 0)
		rest(4 * shrinkInterval)
		require.Less(t, lateRead(t, a, b, 1<<20, 7*time.Second), minTimeout)
		require.Zero(t, p.hosts[0].Stats().Retransmitted)
	})
}

// TestDataBeyondAShrunkWindow: it is sent again when the window opens, not when the timer has backed off.
func TestDataBeyondAShrunkWindow(t *testing.T) {
	onPair(t, faults{delay: time.Millisecond}, func(t *testing.T, p *pair) {
		a, b := p.connect()
		lateRead(t, a, b, 4<<20, 0)
		rest(time.Second)
		edge := a.snd.edge
		rest(4 * shrinkInterval)
		a.do(func(time.Duration) { a.snd.edge = edge }) // the update was lost
		require.Less(t, lateRead(t, a, b, 1<<20, 7*time.Second), minTimeout)
	})
}
