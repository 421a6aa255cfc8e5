package tcp

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

// preempted is a link whose senders lose their CPU for a second before the frames leave.
type preempted struct {
	ether.Port
	payload *atomic.Int64 // frames with data that have left
}

func (p preempted) Send(frames []ether.Frame) int {
	time.Sleep(time.Second)
	for _, f := range frames {
		if len(f.Pieces) > 1 {
			p.payload.Add(1)
		}
	}
	return p.Port.Send(frames)
}

// TestNoDataLeavesAfterAReset: not even what another goroutine was about to send.
func TestNoDataLeavesAfterAReset(t *testing.T) {
	onPair(t, lan, func(t *testing.T, p *pair) {
		a, _ := p.connect()
		rest(time.Second)
		var payload atomic.Int64
		p.hosts[0].config.Link = preempted{p.wires[0], &payload}
		go func() { _, _ = a.Write([]byte("a stale write")) }()
		rest(time.Millisecond)
		require.NoError(t, a.SetLinger(0))
		require.NoError(t, a.Close())
		before := payload.Load()
		rest(time.Minute)
		require.Equal(t, before, payload.Load())
	})
}
