package e1000

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/nicio"
	"ringo/network/ether"
	"ringo/network/nettest"
)

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(b)
	return b
}

// sendLarge sends a payload in one frame, checks the segments, and reports whether the card has cut them.
func sendLarge(t *testing.T, f *fake, c *nicio.Card, flow nettest.Flow, size, mss int) (byCard bool) {
	payload, before := random(size), f.cut
	require.Equal(t, 1, c.Send([]ether.Frame{flow.Frame(payload, mss)}))
	joined, err := nettest.Join(f.take(), mss)
	require.NoError(t, err)
	require.Equal(t, payload, joined)
	return f.cut > before
}

func TestSegmentation(t *testing.T) {
	onPairs(t, 4, 5, func(t *testing.T, f *fake, c *nicio.Card) {
		require.Equal(t, ether.Features{Checksum: true, TCP4: true, TCP6: !conventional(f.device.Product), MTU: 9000}, c.Features())
		for i := range 48 {
			flow := nettest.Flow{Port: uint16(i / 24), IPv6: i&1 != 0 && c.Features().TCP6, Tagged: i&2 != 0}
			require.True(t, sendLarge(t, f, c, flow, 65400-i*i*7, []int{1428, 8900, 1025}[i%3]))
			require.False(t, sendLarge(t, f, c, flow, 1000, 1428))
		}
		require.False(t, sendLarge(t, f, c, nettest.Flow{}, 30000, 536), "too small a segment for the card")

		f.mu.Lock()
		f.regs[regSTATUS] ^= 3 << 6 // 100 Mb/s
		f.mu.Unlock()
		time.Sleep(2 * time.Second)
		require.Equal(t, f.device.Product != product82574L, sendLarge(t, f, c, nettest.Flow{}, 30000, 1428))
	})
}

func TestLargeFramesLeaveRoomForPriority(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		f.stop(true)
		payload := random(65400)
		require.Equal(t, 14, c.Send(slices.Repeat([]ether.Frame{nettest.Flow{}.Frame(payload, 1428)}, 20)))
		small := frame(1, 1500)
		require.Zero(t, c.Send([]ether.Frame{small}))
		small.Priority = true
		require.Equal(t, 50, c.Send(slices.Repeat([]ether.Frame{small}, 50)))
		f.stop(false)
		for segments := range slices.Chunk(f.take()[:14*46], 46) {
			joined, err := nettest.Join(segments, 1428)
			require.NoError(t, err)
			require.Equal(t, payload, joined)
		}
	})
}

func TestJumboFrames(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		to := &nettest.Sink{}
		c.Connect(to)
		for i := range ringSize / 2 {
			data := nettest.Tag(nettest.Ethernet(macB, macA, 0x88B5, random(9000-9*i)), 1)
			require.Equal(t, 1, c.Send([]ether.Frame{nettest.Frame(data, 18)}))
			require.Equal(t, [][]byte{data}, f.take())
			require.True(t, f.arrive(data[:4096], 1, 0)) // the card is not through with it
			synctest.Wait()
			require.Empty(t, to.Take())
			require.True(t, f.arrive(data[4096:], 3|1<<5, 0))
			synctest.Wait()
			require.Equal(t, []nettest.Got{{Data: data, Valid: true}}, to.Take())
		}
	})
}

// TestQueues: flows are spread in both directions, also after a reset, and each queue and the
// link interrupt.
func TestQueues(t *testing.T) {
	for _, vectors := range []int{1, 2, 4, 5} {
		onPairs(t, 4, vectors, func(t *testing.T, f *fake, c *nicio.Card) {
			pairs := map[uint16]int{product82540EM: 1, product82545EM: 1, product82574L: 2, productI211: 2, product82576: 4, productI350: 4, productI210: 4}[f.device.Product]
			want := make([]ether.QueueStats, max(1, min(pairs, vectors-1)))
			to := &nettest.Sink{}
			c.Connect(to)
			for _, ipv6 := range []bool{false, true} {
				used := map[[2]int]bool{}
				for i := range 200 {
					sent := nettest.Flow{Port: uint16(i * 327), IPv6: ipv6, Tagged: i%3 == 0}.Frame(random(100), 1428)
					require.Equal(t, 1, c.Send([]ether.Frame{sent}))
					out := f.by[0]
					_, err := nettest.Parse(f.take()[0])
					require.NoError(t, err)

					data := slices.Concat(sent.Pieces...)
					require.True(t, f.arrive(data, 3, 0))
					synctest.Wait()
					require.Equal(t, []nettest.Got{{Data: data}}, to.Take())
					in := int(f.queueOf(data))
					want[out].Sent++
					want[in].Received++
					used[[2]int{0, out}], used[[2]int{1, in}] = true, true
				}
				require.Equal(t, want, c.Queues())
				require.Len(t, used, 2*len(want))
				for _, up := range []bool{false, true} {
					f.link(up)
					synctest.Wait()
					require.Equal(t, up, c.Up())
				}
				f.machine.Mem.Stray()
				time.Sleep(1500 * time.Millisecond)
			}
			require.Equal(t, 2, c.Resets())
		})
	}
}
