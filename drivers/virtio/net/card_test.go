package net

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/nicio"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
)

var (
	macA = ether.MAC{0x52, 0x54, 0, 0, 0, 0xA}
	macB = ether.MAC{0x52, 0x54, 0, 0, 0, 0xB}
)

func raw(n, size int) []byte {
	return nettest.Ethernet(macB, macA, 0x88B5, bytes.Repeat([]byte{byte(n)}, size))
}

func TestSend(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		require.Equal(t, macA, c.MAC())
		require.Equal(t, ether.Features{Checksum: true, MTU: 1500}, c.Features())
		for i := range 3 * slots {
			plain, summed := nettest.Frame(raw(i, 1500), 14), nettest.Frame(raw(i, 50))
			summed.Offload = ether.Offload{Checksum: true, CsumStart: 0x22, CsumOffset: 0x10}
			require.Equal(t, 2, c.Send([]ether.Frame{plain, summed}))
			sent := f.take()
			require.Equal(t, append(make([]byte, headerSize), raw(i, 1500)...), sent[0])
			require.Equal(t, append([]byte{1, 0, 0, 0, 0, 0, 0x22, 0, 0x10, 0, 0, 0}, raw(i, 50)...), sent[1])
		}
	})
}

func TestReceive(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		to := &nettest.Sink{Takes: nettest.All}
		c.Connect(to)
		for range 4 {
			n := 0
			for f.Answer(0, append(make([]byte, headerSize), raw(n, 1500)...)) {
				n++
			}
			require.NotZero(t, n)
			synctest.Wait()
			got := to.Take()
			require.Len(t, got, n)
			for i, g := range got {
				require.Equal(t, raw(i, 1500), g.Data)
				require.Zero(t, g.Offload)
			}
		}
		f.Answer(0, append([]byte{1, 0, 0, 0, 0, 0, 34, 0, 16, 0, 1, 0}, raw(1, 99)...))
		f.Answer(0, append([]byte{2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0}, raw(2, 99)...))
		f.Answer(0, make([]byte, 5))
		synctest.Wait()
		got := to.Take()
		require.Len(t, got, 2)
		require.Equal(t, ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16}, got[0].Offload)
		require.Equal(t, ether.Offload{Valid: true}, got[1].Offload)
	})
}

func TestADeviceThatStops(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		batch := slices.Repeat([]ether.Frame{nettest.Frame(raw(1, 99))}, slots+5)
		for i := range batch {
			batch[i].Priority = true // they may fill the ring
		}
		f.stopped = true
		require.Equal(t, slots, c.Send(batch))
		time.Sleep(3500 * time.Millisecond)
		f.stopped = false
		time.Sleep(2 * time.Second)
		require.Equal(t, 1, c.Resets())
		require.Equal(t, slots, c.Send(batch))
		require.Equal(t, 5, c.Send(batch[slots:]))
		require.Len(t, f.take(), slots+5)
		to := &nettest.Sink{Takes: nettest.All}
		c.Connect(to)
		require.True(t, f.Answer(0, append(make([]byte, headerSize), raw(1, 99)...)))
		synctest.Wait()
		require.Len(t, to.Take(), 1)
		time.Sleep(time.Minute)
		require.Equal(t, 1, c.Resets())
		f.m.Mem.Stray() // it uses memory of others
		time.Sleep(2 * time.Second)
		require.Equal(t, 2, c.Resets())
	})
}

// TestGuestCannotFillTheRing: the node's frames leave while a guest floods the uplink.
func TestGuestCannotFillTheRing(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		sw, err := vswitch.New(vswitch.Config{})
		require.NoError(t, err)
		defer sw.AddUplink(c).Remove()
		send := func(config vswitch.PortConfig, frames int) (left uint64) {
			p, err := sw.Add(config)
			require.NoError(t, err)
			before := sw.UplinkStats().Received.Frames
			frame := nettest.Frame(nettest.Ethernet(ether.Broadcast, config.MAC, 0x88B5, make([]byte, 100)))
			frame.Priority = true // the sender's word does not count
			p.Send(slices.Repeat([]ether.Frame{frame}, frames))
			return sw.UplinkStats().Received.Frames - before
		}
		f.stopped = true
		require.Less(t, send(vswitch.PortConfig{Name: "guest", MAC: macB}, 2*slots), uint64(slots))
		require.EqualValues(t, 16, send(vswitch.PortConfig{Name: "node", MAC: macA, Priority: true}, 16))
	})
}
