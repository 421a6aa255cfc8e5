package vmxnet3

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/network/ether"
	"ringo/network/nettest"
)

var mac = ether.MAC{0x52, 0x54, 0, 0x12, 0x34, 0x56}

// run runs a test with a NIC, in a time of its own.
func run(t *testing.T, pairs, vectors int, change func(*model), test func(m *model, c *nicio.Card, to *nettest.Sink)) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(vectors)
		defer m.machine.Close()
		change(m)
		c, err := Open(pci.Scan(m.machine)[0], pairs)
		require.NoError(t, err)
		defer c.Close()
		to := &nettest.Sink{}
		c.Connect(to)
		test(m, c, to)
		require.NoError(t, c.Close())
		require.Nil(t, m.shared)
		require.Zero(t, m.machine.Mem.Blocks())
	})
}

func plain(*model) {}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(b)
	return b
}

func raw(n int) []byte { return nettest.Tag(nettest.Ethernet(ether.MAC{2}, mac, 0x88b5, noise(n)), 7) }

// works sends and receives a frame.
func works(t *testing.T, m *model, c *nicio.Card, to *nettest.Sink, size int) {
	t.Helper()
	data := raw(size)
	require.Equal(t, 1, c.Send([]ether.Frame{nettest.Frame(data, 18)}))
	require.True(t, slices.EqualFunc([][]byte{data}, m.take(), bytes.Equal))
	m.arrive(data, [4]uint32{})
	synctest.Wait()
	got := to.Take()
	require.Len(t, got, 1)
	require.True(t, bytes.Equal(data, got[0].Data))
}

func TestRingsComeAround(t *testing.T) {
	for _, odd := range []bool{false, true} {
		run(t, 4, 25, func(m *model) { m.wantsIndex, m.skips = odd, odd }, func(m *model, c *nicio.Card, to *nettest.Sink) {
			require.Equal(t, mac, c.MAC())
			for i := range 600 {
				works(t, m, c, to, []int{20, 1500, 2030, 2031, 9000}[i%5])
			}
			require.Zero(t, m.interrupts[5], "sending causes no interrupt")
		})
	}
}

func TestRevisions(t *testing.T) {
	for offered, selected := range map[uint32]uint32{1: 1, 0x1ff: 1, 0x7c: 4} {
		run(t, 1, 25, func(m *model) { m.revisions = offered }, func(m *model, c *nicio.Card, _ *nettest.Sink) {
			require.Equal(t, selected, m.revision)
			require.Equal(t, ether.Features{Checksum: true, TCP4: offered != 1, TCP6: offered != 1, MTU: 9000}, c.Features())
		})
	}
	for want, change := range map[string]func(*model){
		"no revision that the driver knows": func(m *model) { m.revisions = 0x100 },
		"refuses its configuration":         func(m *model) { m.refusals = 1 },
	} {
		m := newModel(25)
		change(m)
		_, err := Open(pci.Scan(m.machine)[0], 1)
		require.ErrorContains(t, err, want)
		require.Zero(t, m.machine.Mem.Blocks())
	}
}

func TestTransmitOffloads(t *testing.T) {
	run(t, 1, 25, plain, func(m *model, c *nicio.Card, _ *nettest.Sink) {
		for i, size := range []int{1, 1000, 1429, 16384 - 54, 16384 - 66, 32768 - 74, 32768 - 78, 65400} {
			for kind := range 4 {
				payload, before := noise(size), m.segmented
				require.Equal(t, 1, c.Send([]ether.Frame{nettest.Flow{IPv6: kind&1 != 0, Tagged: kind&2 != 0}.Frame(payload, 1428)}))
				joined, err := nettest.Join(m.take(), 1428)
				require.NoError(t, err)
				require.True(t, bytes.Equal(payload, joined))
				require.Equal(t, i >= 2, m.segmented > before)
			}
		}
	})
}

func TestReceiveStatus(t *testing.T) {
	const tuc, udp, tcp, ipc, v6, v4, frg = 1 << 16, 1 << 17, 1 << 18, 1 << 19, 1 << 20, 1 << 21, 1 << 22
	run(t, 1, 25, plain, func(m *model, c *nicio.Card, to *nettest.Sink) {
		for status, valid := range map[[4]uint32]bool{
			{3: v4 | ipc | tcp | tuc}: true, {3: v6 | udp | tuc}: true, {3: v4 | tcp | tuc}: false, {3: v4 | ipc | tcp}: false,
			{3: v4 | ipc | udp | tuc | frg}: false, {0: 1 << 30, 3: v6 | tcp | tuc}: false,
		} {
			m.arrive(raw(3000), status)
			synctest.Wait()
			require.Equal(t, valid, to.Take()[0].Valid, "%x", status)
		}
		// An error, a stripped tag, no start of the frame, too long for the buffer.
		for _, status := range [][4]uint32{{2: 1 << 14}, {2: 1 << 15}, {0: 1 << 15}, {2: 1 << 13}} {
			m.arrive(raw(100), status)
			works(t, m, c, to, 100)
		}
		m.arrive(nil, [4]uint32{})
		works(t, m, c, to, 100)
		time.Sleep(2 * time.Second)
		require.Zero(t, c.Resets())
	})
}

func TestQueuesAndInterrupts(t *testing.T) {
	for _, k := range []struct{ cpus, vectors, pairs int }{{4, 25, 4}, {3, 25, 2}, {4, 5, 2}, {4, 2, 1}, {4, 0, 1}} {
		for maskMode := range uint32(2) {
			t.Run(fmt.Sprint(k, maskMode), func(t *testing.T) {
				run(t, k.cpus, k.vectors, func(m *model) { m.maskMode = maskMode }, func(m *model, c *nicio.Card, to *nettest.Sink) {
					want := make([]ether.QueueStats, k.pairs)
					for i := range 60 {
						f := nettest.Flow{Port: uint16(i * 327), IPv6: i&1 != 0}.Frame(noise(10), 1428)
						require.Equal(t, 1, c.Send([]ether.Frame{f}))
						want[m.queue].Sent++
						want[m.arrive(m.take()[0], [4]uint32{})].Received++
						synctest.Wait()
						require.Len(t, to.Take(), 1)
					}
					require.Equal(t, want, c.Queues())
					for _, down := range []bool{true, false} {
						m.with(func() {
							m.down = down
							m.event(4)
						})
						synctest.Wait()
						require.Equal(t, !down, c.Up())
						require.Equal(t, map[bool]int{false: 10000}[down], c.Speed())
						require.Zero(t, m.word(696).Load())
					}
				})
			})
		}
	}
}

func TestFailuresEndInAReset(t *testing.T) {
	run(t, 1, 25, plain, func(m *model, c *nicio.Card, to *nettest.Sink) {
		for i, fail := range []func(){
			func() { m.with(func() { m.event(1) }) },
			func() { m.with(func() { m.event(2) }) },
			func() { m.arrive(raw(100), [4]uint32{0: 1 << 11}) }, // no such descriptor
			func() { m.with(func() { m.complete(m.tx[0], [4]uint32{300}) }) },
			func() {
				m.with(func() { m.stopped = true })
				f := nettest.Frame(raw(100), 18)
				require.Equal(t, ringSize-ringSize/8-1, c.Send(slices.Repeat([]ether.Frame{f}, ringSize)))
				f.Priority = true
				require.Equal(t, ringSize/8, c.Send(slices.Repeat([]ether.Frame{f}, ringSize)))
			},
		} {
			fail()
			time.Sleep(7500 * time.Millisecond)
			synctest.Wait()
			require.Equal(t, i+1, c.Resets())
			works(t, m, c, to, 5000)
		}
		m.with(func() {
			m.refusals = 2
			m.event(2)
		})
		time.Sleep(4 * time.Second)
		works(t, m, c, to, 100)
		m.machine.Unplug(pci.Address{Device: 3})
		time.Sleep(2 * time.Second)
		require.False(t, c.Up())
		m.shared = nil
	})
}
