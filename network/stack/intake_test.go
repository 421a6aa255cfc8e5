package stack

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

// TestFloodLeavesRoomForOthers: guests fill the queue while netstack takes nothing, and the frames of
// another node still get in, also from the middle of a batch.
func TestFloodLeavesRoomForOthers(t *testing.T) {
	q := newIntake(1500, new(counts))
	from := func(n byte) ether.Frame {
		return nettest.Frame(nettest.Ethernet(ether.Broadcast, ether.MAC{0x52, 0x54, 0, 0, 0, n}, 0x88B5, make([]byte, 1000)))
	}
	for guest := range byte(16) {
		flood := slices.Repeat([]ether.Frame{from(guest)}, maxWaiting/1000)
		require.Less(t, q.Send(flood), len(flood))
	}
	require.Equal(t, 2, q.Send([]ether.Frame{from(0), from(99), from(1), from(99)}))
	for guest := range byte(255) {
		q.Send(slices.Repeat([]ether.Frame{from(guest)}, 32))
	}
	require.LessOrEqual(t, q.bytes.Load(), int64(maxWaiting+reserve))
	for _, a := range q.take(nil) {
		a.view.Release()
		q.done(&a)
	}
	for i := range q.senders {
		require.Zero(t, q.senders[i].Load())
	}
}
