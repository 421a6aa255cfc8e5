package net

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/nicio"
	"ringo/drivers/virtio/virtiotest"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
)

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n), byte(n >> 8)}).Read(b)
	return b
}

// gsoHeader is the first 10 bytes of the header of a Flow's frame with segments of 1400 bytes.
func gsoHeader(flags byte, ipv6 bool) []byte {
	if ipv6 {
		return []byte{flags, 4, 86, 0, 0x78, 5, 54, 0, 16, 0}
	}
	return []byte{flags, 1, 66, 0, 0x78, 5, 34, 0, 16, 0}
}

func TestFeatures(t *testing.T) {
	for features, want := range map[uint64]ether.Features{
		fMAC:                  {MTU: 1500},
		fMAC | fMrgRxbuf:      {MTU: 9000},
		offloads:              {Checksum: true, TCP4: true, TCP6: true, MTU: 9000},
		offloads &^ (1 << 12): {Checksum: true, TCP4: true, MTU: 9000},
		offloads | fMTU:       {Checksum: true, TCP4: true, TCP6: true, MTU: 1500},
		offloads &^ fMrgRxbuf: {Checksum: true, TCP4: true, TCP6: true, MTU: 1500},
	} {
		with(t, features, func(t *testing.T, f *fake, c *nicio.Card) {
			require.Equal(t, want, c.Features())
			if features&fMrgRxbuf == 0 {
				require.Zero(t, f.Agreed()&fGuestTSO, "its buffers are too small")
			}
		})
	}
}

func TestFramesThatDoNotFitAreSkipped(t *testing.T) {
	with(t, plain, func(t *testing.T, f *fake, c *nicio.Card) {
		good, long := nettest.Frame(raw(1, 1504)), nettest.Frame(raw(2, 1505))
		require.Equal(t, 6, c.Send([]ether.Frame{long, good, long, long, good, long}))
		require.Len(t, f.take(), 2)
		require.Equal(t, []ether.QueueStats{{Sent: 2}}, c.Queues())
	})
}

func TestSegmentationIsLeftToTheDevice(t *testing.T) {
	with(t, offloads, func(t *testing.T, f *fake, c *nicio.Card) {
		for i := range 100 { // three times round the buffer
			frame := nettest.Flow{IPv6: i%2 == 0}.Frame(random(65000-7*i), 1400)
			require.Equal(t, 1, c.Send([]ether.Frame{frame}))
			want := slices.Concat(gsoHeader(1, i%2 == 0), []byte{0, 0}, slices.Concat(frame.Pieces...))
			require.Equal(t, [][]byte{want}, f.take())
		}
	})
	with(t, plain, func(t *testing.T, f *fake, c *nicio.Card) {
		require.Equal(t, 1, c.Send([]ether.Frame{nettest.Flow{}.Frame(random(3000), 1400)}))
		require.Empty(t, f.take(), "a device that cannot cut it does not get it")
	})
}

// TestLargeFramesFillTheBuffer: bytes run out before descriptors, and the last of them are
// for frames with priority. A frame's room is free when all before it have left too.
func TestLargeFramesFillTheBuffer(t *testing.T) {
	with(t, offloads, func(t *testing.T, f *fake, c *nicio.Card) {
		f.stopped = true
		large := slices.Repeat([]ether.Frame{nettest.Flow{}.Frame(random(65400), 1400)}, 40)
		require.Equal(t, 28, c.Send(large))
		small := nettest.Frame(raw(1, 1500))
		c.Send(slices.Repeat([]ether.Frame{small}, 50))
		require.Zero(t, c.Send([]ether.Frame{small}))
		small.Priority = true
		require.Equal(t, 50, c.Send(slices.Repeat([]ether.Frame{small}, 50)))

		require.True(t, f.AnswerAt(1, 1, make([][]byte, 9)...))
		require.Zero(t, c.Send(large), "the device still reads the first")
		require.True(t, f.Answer(1, nil))
		require.InDelta(t, 8, c.Send(large), 1)
	})
}

// TestLargeReceive: what the device has joined reaches a port in one frame or, cut again, in many.
func TestLargeReceive(t *testing.T) {
	const needsCsum, dataValid = 1, 2
	with(t, offloads, func(t *testing.T, f *fake, c *nicio.Card) {
		sw, err := vswitch.New(vswitch.Config{})
		require.NoError(t, err)
		defer sw.AddUplink(c).Remove()
		port, err := sw.Add(vswitch.PortConfig{MAC: macA})
		require.NoError(t, err)
		for i := range 160 { // ten times round the ring
			payload, ipv6, flags := random(65400-11*i), i&1 != 0, byte(needsCsum)
			frame := nettest.Flow{To: macA, From: macB, IPv6: ipv6}.Frame(payload, 1400)
			data := slices.Concat(frame.Pieces...)
			came := slices.Clone(data)
			if i&2 != 0 {
				flags, came[frame.CsumStart+16] = dataValid, 0xEE
			}
			to := &nettest.Sink{Takes: ether.Features{MTU: 1500}}
			if i&4 != 0 {
				to.Takes = nettest.All
			}
			port.Connect(to)
			require.True(t, f.arrive(0, gsoHeader(flags, ipv6), came))
			synctest.Wait()
			var got [][]byte
			for _, g := range to.Take() {
				got = append(got, g.Data)
			}
			if to.Takes.TCP4 {
				require.Equal(t, [][]byte{data}, got)
				continue
			}
			joined, err := nettest.Join(got, 1400)
			require.NoError(t, err)
			require.Equal(t, payload, joined)
		}
	})
}

func TestJumboFrames(t *testing.T) {
	for _, features := range []uint64{plain, plain | fMrgRxbuf} {
		run(t, func() *fake {
			f := newFake(features, 2)
			le.PutUint16(f.Config[10:], 9000)
			return f
		}, func(t *testing.T, f *fake, c *nicio.Card) {
			to := &nettest.Sink{}
			c.Connect(to)
			for i := range slots {
				frame := nettest.Tag(nettest.Ethernet(macB, macA, 0x88B5, random(9000-i)), 1)
				require.Equal(t, 1, c.Send([]ether.Frame{nettest.Frame(frame)}))
				require.Equal(t, frame, f.take()[0][headerSize:])
				require.True(t, f.arrive(0, nil, frame))
				synctest.Wait()
				require.Equal(t, []nettest.Got{{Data: frame}}, to.Take())
			}
		})
	}
}

// TestBrokenMerges: such frames are dropped, and no buffer is lost.
func TestBrokenMerges(t *testing.T) {
	with(t, offloads, func(t *testing.T, f *fake, c *nicio.Card) {
		to := &nettest.Sink{}
		c.Connect(to)
		for range slots {
			short := append(make([]byte, headerSize), raw(1, 99)...)
			short[10] = 3
			require.True(t, f.AnswerAt(0, 0, short, raw(2, 99)))
			synctest.Wait()
			require.True(t, f.arrive(0, nil, make([]byte, 40*f.size)))
			require.True(t, f.arrive(0, nil, make([]byte, 13)))
			require.True(t, f.arrive(0, nil, raw(3, 99)))
			synctest.Wait()
			require.Equal(t, []nettest.Got{{Data: raw(3, 99)}}, to.Take())
		}
	})
}

// port calls a function for each batch.
type port func(batch []ether.Frame)

func (port) Features() ether.Features { return nettest.All }

func (p port) Send(batch []ether.Frame) int {
	p(batch)
	return len(batch)
}

func TestDoorbellsAndInterruptsAreFew(t *testing.T) {
	for _, features := range []uint64{plain, plain &^ fEventIdx} {
		t.Run(fmt.Sprint("event index: ", features == plain), func(t *testing.T) {
			with(t, features, func(t *testing.T, f *fake, c *nicio.Card) {
				f.Counts()
				for range 20 {
					require.Equal(t, 45, c.Send(slices.Repeat([]ether.Frame{nettest.Frame(raw(1, 1500))}, 45)))
				}
				require.Equal(t, virtiotest.Counts{Notifications: 20}, f.Counts())

				for range 2 {
					left, got := 1000, 0
					c.Connect(port(func(batch []ether.Frame) { // while some are served, the next come
						got += len(batch)
						for range min(left, 10) {
							require.True(t, f.arrive(0, nil, raw(1, 60)))
							left--
						}
					}))
					f.arrive(0, nil, raw(1, 60))
					synctest.Wait()
					require.Equal(t, 1001, got)
					require.Equal(t, 1, f.Counts().Interrupts)
				}
			})
		})
	}
}
