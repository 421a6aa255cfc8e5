package net_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/network/ether"
)

func (c *card) command(t *testing.T, queue int, class, command byte, data ...byte) byte {
	answer := c.Room(1)
	c.Queues[queue].Add([]virtio.Buffer{c.Put([]byte{class, command}), c.Put(data)}, []virtio.Buffer{answer})
	c.Queues[queue].Kick()
	_, _, ok := c.Queues[queue].Used()
	require.True(t, ok)
	return c.Get(answer)[0]
}

func TestFilter(t *testing.T) {
	a, b := two(t, all)
	b.offer(60, 128)
	other, group := ether.MAC{2, 9}, ether.MAC{3, 1}
	arrives := func(to ether.MAC) bool {
		a.send(1, nil, frame(to, addresses[0], "x"))
		a.Queues[1].Kick()
		a.Queues[1].Used()
		_, got := b.received(t)
		return got != nil
	}
	require.True(t, arrives(other), "promiscuous after reset")
	set := func(class, command byte, data ...byte) { require.Zero(t, b.command(t, 2, class, command, data...)) }
	set(0, 0, 0)
	require.False(t, arrives(other))
	require.False(t, arrives(group))
	require.True(t, arrives(addresses[1]))
	require.True(t, arrives(ether.Broadcast))
	set(1, 0, append(append([]byte{1, 0, 0, 0}, other[:]...), append([]byte{1, 0, 0, 0}, group[:]...)...)...)
	require.True(t, arrives(other))
	require.True(t, arrives(group))
	require.False(t, arrives(ether.MAC{3, 2}))
	set(0, 1, 1)
	require.True(t, arrives(ether.MAC{3, 2}), "all multicast")
	set(0, 3, 1)
	require.False(t, arrives(group))
	set(0, 5, 1)
	require.False(t, arrives(ether.Broadcast))
	set(1, 1, other[:]...)
	require.EqualValues(t, other[1], b.Config(1, 1))
	set(1, 0, 0, 0, 0, 0, 0, 0, 0, 0)
	require.True(t, arrives(other), "the own address now")
	require.False(t, arrives(addresses[1]))
	for _, bad := range [][]byte{{0, 9, 1}, {0, 0}, {1, 0, 1, 0, 0, 0}, {1, 0, 0}, {7, 0}, {4, 0, 2, 0}, {4, 0, 0, 0}, {5, 0, 0, 0, 0, 0, 0, 0, 0, 1}} {
		require.EqualValues(t, 1, b.command(t, 2, bad[0], bad[1], bad[2:]...), "%v", bad)
	}
	many := append([]byte{200, 0, 0, 0}, make([]byte, 1204)...)
	set(1, 0, many...)
	require.True(t, arrives(ether.MAC{2, 77}), "too many to filter")
}

// TestPairs: a connection is received where it was sent.
func TestPairs(t *testing.T) {
	left, _ := wire()
	left.peer = nil
	c := newCard(t, addresses[0], left, all, 4)
	require.EqualValues(t, 4, c.Config(8, 2))
	require.EqualValues(t, 1500, c.Config(10, 2))
	packet := func(from, to byte) []byte {
		p := append(frame(addresses[1], addresses[0], ""), make([]byte, 40)...)
		copy(p[12:], []byte{8, 0, 0x45})
		p[26] = from
		p[30] = to
		p[34] = from * 3
		p[36] = to * 3
		return p
	}
	in := func(q int) {
		c.Queues[q].Add(nil, []virtio.Buffer{c.Room(128)})
		c.Queues[q].Kick()
	}
	for i := range 4 {
		in(2 * i)
	}
	require.Zero(t, c.command(t, 8, 4, 0, 4, 0))
	c.send(2*2+1, nil, packet(1, 2))
	c.Queues[5].Kick()
	require.Len(t, left.sent, 1)
	require.Equal(t, 1, left.receive([]ether.Frame{{Pieces: [][]byte{packet(2, 1)}, Len: 54}}))
	_, _, ok := c.Queues[4].Used()
	require.True(t, ok)

	// Connections in a VLAN are told apart too.
	tagged := func(from, to byte) []byte { return slices.Insert(packet(from, to), 12, 0x81, 0, 0, 5) }
	for pair, peer := range map[int]byte{1: 4, 3: 7} {
		c.send(2*pair+1, nil, tagged(1, peer))
		c.Queues[2*pair+1].Kick()
	}
	for pair, peer := range map[int]byte{1: 4, 3: 7} {
		require.Equal(t, 1, left.receive([]ether.Frame{{Pieces: [][]byte{tagged(peer, 1)}, Len: 58}}))
		_, _, ok := c.Queues[2*pair].Used()
		require.True(t, ok, "pair %d", pair)
	}

	// Without the feature the control queue is the third.
	require.True(t, c.Reset())
	c.Start(all&^pairs, 64)
	require.Zero(t, c.command(t, 2, 0, 0, 0))
}

func TestLinkState(t *testing.T) {
	a, _ := two(t, all)
	require.EqualValues(t, 1, a.Config(6, 2))
	a.link.down = true
	a.link.changed()
	require.Equal(t, 1, a.ConfigInterrupts())
	require.Zero(t, a.Config(6, 2))

	for _, c := range []struct {
		down       bool
		interrupts int
	}{{true, 0}, {false, 1}} { // while the VM is paused
		require.NoError(t, a.device.Pause(t.Context()))
		a.link.down = c.down
		require.NoError(t, a.device.Resume())
		require.Equal(t, c.interrupts, a.ConfigInterrupts())
	}
}
