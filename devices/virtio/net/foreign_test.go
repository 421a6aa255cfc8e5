package net_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/backlog"
	"ringo/devices/virtio"
	"ringo/devices/virtio/net"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
)

// onSwitch makes a NIC, and a function that sends it a frame from outside.
func onSwitch(t *testing.T, features uint64, change func(*virtio.Host)) (*card, func(payload string)) {
	return guestOnSwitch(t, virtiotest.New(t), features, change)
}

func guestOnSwitch(t *testing.T, g *virtiotest.Guest, features uint64, change func(*virtio.Host)) (*card, func(payload string)) {
	sw, err := vswitch.New(vswitch.Config{})
	require.NoError(t, err)
	port, err := sw.Add(vswitch.PortConfig{Name: "guest", MAC: addresses[0], Failed: func(any, []byte) {}})
	require.NoError(t, err)
	uplink := sw.AddUplink(&end{takes: everything})
	h := g.Host()
	if change != nil {
		change(&h)
	}
	d, err := net.New(h, net.Config{Name: "net0", Link: port, MAC: addresses[0], Pairs: 1})
	require.NoError(t, err)
	c := &card{Driver: g.Plug(4, d), device: d, room: map[int][]virtio.Buffer{}}
	c.Start(features, 64)
	return c, func(payload string) {
		p := frame(addresses[0], addresses[1], payload)
		uplink.Send([]ether.Frame{{Pieces: [][]byte{p}, Len: len(p)}})
	}
}

func (c *card) expect(t *testing.T, payload string) {
	t.Helper()
	_, got := c.received(t)
	require.Equal(t, frame(addresses[0], addresses[1], payload), got)
}

func TestBufferThatWraps(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		c, send := onSwitch(t, features, nil)
		c.Queues[0].Add(nil, []virtio.Buffer{{GPA: ^memory.GPA(0), Len: 2048}})
		send("lost")
		require.NotZero(t, c.Common(virtiotest.Status, 1)&virtio.StatusNeedsReset)
	})
}

// Frames for memory that is not present arrive in order by a deferred turn, also when the budget
// has nothing left.
func TestSenderDoesNotFault(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		c, send := onSwitch(t, features, func(h *virtio.Host) { h.Budget = budget.Fixed(0) })
		in := []virtio.Buffer{{GPA: 8 << 20, Len: 100}}
		c.room[c.Queues[0].Add(nil, in)] = in
		c.offer(1, 100)
		before := c.Used()
		send("first")
		send("second")
		require.Equal(t, before, c.Used())
		c.Clock.Advance(0)
		c.expect(t, "first")
		c.expect(t, "second")
	})
}

// A sender leaves a chain whose indirect table has no frame in the ring, in every round of it.
func TestSenderLeavesAnAbsentTable(t *testing.T) {
	const table, indirect = 8 << 20, 4
	each(t, func(t *testing.T, features uint64) {
		c, send := onSwitch(t, features, nil)
		room := c.Room(100)
		descriptor := binary.LittleEndian.AppendUint64(nil, uint64(room.GPA))
		descriptor = append(descriptor, 100, 0, 0, 0, 2, 0, 0, 0) // to be written
		if features&virtio.FeaturePacked != 0 {
			descriptor[12], descriptor[14] = 0, 2
		}
		for range 130 {
			require.NoError(t, c.Discard(table, 4096))
			c.Queues[0].Offer(0, virtio.Buffer{GPA: table, Len: 16}, indirect)
			require.NoError(t, c.WriteAt(make([]byte, 100), room.GPA))
			send("late")
			require.NoError(t, c.WriteAt(descriptor, table))
			c.Clock.Advance(0)
			require.Contains(t, string(c.Get(room)), "late")
		}
	})
}

func TestSenderDoesNotWaitForTheGuest(t *testing.T) {
	account := budget.Fixed(backlog.Size)
	c, send := onSwitch(t, all, func(h *virtio.Host) { h.Budget = account })
	c.offer(1, 100)
	q := c.device.Queue(0)
	require.True(t, q.Begin())
	send("meanwhile")
	q.End()
	require.EqualValues(t, backlog.Size, account.Used())
	c.Clock.Advance(0)
	c.expect(t, "meanwhile")
	require.Zero(t, account.Used())
}

func TestPanicUnderAFrameFreesTheQueue(t *testing.T) {
	c, send := onSwitch(t, all, func(h *virtio.Host) { h.Log = func(string, ...any) { panic("a fault of the NIC") } })
	c.Queues[0].Skip(1000)
	send("lost")
	require.True(t, c.Reset(), "it takes the locks that the sender had")
}

// With a section open, the VM's memory could never be freed.
func TestPanicUnderAFrameLeavesNoSectionOpen(t *testing.T) {
	panics := virtiotest.PanicAtEachAccess(t, func(g *virtiotest.Guest) func() {
		c, send := guestOnSwitch(t, g, all, nil)
		c.offer(1, 100)
		return func() { send("lost") }
	})
	require.NotZero(t, panics)
}

// The interrupt wakes a vCPU, so much code runs under the lock of the MSI-X table.
func TestPanicInTheInterruptFreesTheVectors(t *testing.T) {
	c, send := onSwitch(t, all, nil)
	c.offer(1, 100)
	c.Queues[0].WantInterrupt()
	c.OnInterrupt = func() { panic("a fault in the waking of a vCPU") }
	send("lost")
	c.OnInterrupt = nil
	c.device.Function().Signal(0)
	require.Equal(t, 1, c.ConfigInterrupts())
}

// The panic has left the frame's chain unreleased, so that a pause or a reset would wait for ever.
func TestPanicUnderAFrameEndsTheVM(t *testing.T) {
	var failed []string
	c, send := onSwitch(t, all, func(h *virtio.Host) {
		h.Failed = func(device string, _ any, _ []byte) { failed = append(failed, device) }
	})
	c.offer(2, 100)
	c.Queues[0].WantInterrupt()
	c.OnInterrupt = func() { panic("a fault in the waking of a vCPU") }
	send("first")
	require.Equal(t, []string{"net0"}, failed)
	require.False(t, c.device.Running(), "it takes no more frames")
}
