package e1000

import (
	"bytes"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/network/ether"
	"ringo/network/nettest"
)

var (
	macA = ether.MAC{0x52, 0x54, 0, 0x12, 0x34, 0x56} // as the fake has it
	macB = ether.MAC{0x52, 0x54, 0, 0, 0, 0xB}
)

const ringSize = longRing

// on runs a test with each kind of card and one pair of queues.
func on(t *testing.T, test func(t *testing.T, f *fake, c *nicio.Card)) { onPairs(t, 1, 5, test) }

// onPairs runs a test with each kind of card, in a time of its own.
func onPairs(t *testing.T, pairs, vectors int, test func(t *testing.T, f *fake, c *nicio.Card)) {
	for name, product := range map[string]uint16{
		"82540EM": product82540EM, "82545EM": product82545EM, "82574L": product82574L, "82576": product82576, "I350": productI350, "I210": productI210, "I211": productI211,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeWith(product, vectors)
				defer f.machine.Close()
				require.NotEqual(t, Match(f.device), MatchIGB(f.device))
				c, err := Open(f.device, pairs)
				require.NoError(t, err)
				defer c.Close()
				test(t, f, c)
				require.NoError(t, c.Close())
				require.Zero(t, f.machine.Mem.Blocks())
				require.Zero(t, c.Send([]ether.Frame{frame(1, 50)}))
			})
		})
	}
}

func raw(n, size int) []byte {
	return nettest.Ethernet(macB, macA, 0x88B5, bytes.Repeat([]byte{byte(n)}, size))
}

func frame(n, size int) ether.Frame { return nettest.Frame(raw(n, size), 5, 14) }

func TestSend(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		require.Equal(t, macA, c.MAC())
		require.True(t, c.Up())
		require.Equal(t, 1000, c.Speed())
		for i := range 3 * ringSize {
			require.Equal(t, 2, c.Send([]ether.Frame{frame(i, 1500), frame(i, 10)}))
			sent := f.take()
			require.Equal(t, raw(i, 1500), sent[0])
			require.Equal(t, append(raw(i, 10), make([]byte, 36)...), sent[1], "padded, with nothing of others")
		}
		require.Equal(t, conventional(f.device.Product), f.padded == 0, "the driver pads where Linux's does")
		require.Equal(t, 1, c.Send([]ether.Frame{frame(1, 9005)}))
		require.Empty(t, f.take(), "too large")
	})
}

func TestChecksums(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		from, to := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
		segment := nettest.Frame(nettest.Ethernet(macB, macA, 0x0800, nettest.IP(from, to, 0, nettest.TCP, nil, nettest.Segment(from, to, 1, 0, make([]byte, 777)))))
		segment.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16}
		datagram := nettest.Frame(nettest.Ethernet(macB, macA, 0x0800, nettest.IP(from, to, 0, nettest.UDP, nil, nettest.Datagram(from, to, 1, 2, make([]byte, 777)))))
		datagram.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 6}
		for range ringSize {
			require.Equal(t, 4, c.Send([]ether.Frame{segment, segment, frame(1, 99), datagram}))
			sent := f.take()
			require.Len(t, sent, 4)
			for _, i := range []int{0, 1, 3} {
				_, err := nettest.Parse(sent[i])
				require.NoError(t, err)
			}
			require.Equal(t, raw(1, 99), sent[2])
		}
	})
}

func TestFullRingAndACardThatStops(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		batch := make([]ether.Frame, 2*ringSize)
		for i := range batch {
			batch[i] = frame(i, 100)
		}
		f.stop(true)
		taken := c.Send(batch)
		require.Equal(t, ringSize-2-ringSize/8, taken)
		require.Zero(t, c.Send(batch[taken:]))
		for i := taken; i < len(batch); i++ {
			batch[i].Priority = true
		}
		taken += c.Send(batch[taken:])
		require.Equal(t, ringSize-2, taken, "the rest is for frames with priority")
		time.Sleep(2 * time.Second)
		f.stop(false)
		require.Len(t, f.take(), taken, "late, and all there")
		require.Equal(t, taken, c.Send(batch[:taken]))
		f.take()
		time.Sleep(time.Minute)
		require.Zero(t, c.Resets(), "a card without work is well")

		f.stop(true)
		require.Equal(t, 1, c.Send(batch[:1]))
		time.Sleep(10 * time.Second)
		f.stop(false)
		require.NotZero(t, c.Resets())
		f.take()
		require.Equal(t, 5, c.Send(batch[:5]))
		require.Len(t, f.take(), 5)
		to := &nettest.Sink{Takes: nettest.All}
		c.Connect(to)
		require.True(t, f.arrive(raw(1, 50), 3, 0))
		synctest.Wait()
		require.Len(t, to.Take(), 1, "the way in works after a reset too")
	})
}

// TestResetEndsTheLink: nothing is sent into a card that looks for the other end anew.
func TestResetEndsTheLink(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		f.dark = true
		f.machine.Mem.Stray()
		for c.Resets() == 0 {
			time.Sleep(time.Millisecond)
		}
		require.False(t, c.Up())
		f.link(true)
		synctest.Wait()
		require.True(t, c.Up())
	})
}

// TestStrayed: a card that uses memory of others is reset.
func TestStrayed(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		f.machine.Mem.Stray()
		time.Sleep(10 * time.Second)
		require.Equal(t, 1, c.Resets())
		require.Equal(t, 1, c.Send([]ether.Frame{frame(1, 100)}))
		require.Len(t, f.take(), 1)
	})
}

func TestReceive(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		require.True(t, f.arrive(raw(9, 60), 3, 0)) // nobody wants it
		synctest.Wait()
		to := &nettest.Sink{Takes: nettest.All}
		c.Connect(to)
		for range 5 {
			n := 0
			for f.arrive(raw(n, 1500), 3, 0) {
				n++
			}
			require.NotZero(t, n)
			synctest.Wait()
			got := to.Take()
			require.Len(t, got, n)
			for i, g := range got {
				require.Equal(t, raw(i, 1500), g.Data)
				require.False(t, g.Valid)
			}
		}
		f.arrive(raw(1, 60), 3|1<<5, 0)    // a checksum that is right
		f.arrive(raw(2, 60), 3|1<<5, 1<<5) // one that is wrong: that is the receiver's affair
		f.arrive(raw(3, 60), 3, 1<<7)      // a wrong FCS
		f.arrive(raw(4, 60), 3|1<<5, 1<<6) // a wrong checksum of the IP header
		f.arrive(raw(5, 5000), 3, 1<<7)    // all of its buffers are dropped
		synctest.Wait()
		got := to.Take()
		require.Len(t, got, 3)
		require.Equal(t, []bool{true, false, false}, []bool{got[0].Valid, got[1].Valid, got[2].Valid})
		c.Connect(nil)
		f.arrive(raw(1, 60), 3, 0)
		synctest.Wait()
		require.Empty(t, to.Take())
	})
}

// slow holds the driver in its Send, as a busy node does.
type slow struct {
	nettest.Sink
	more func()
}

func (s *slow) Send(batch []ether.Frame) int {
	s.more()
	return s.Sink.Send(batch)
}

func TestNoInterruptsUnderLoad(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		left := 1000
		to := &slow{Takes: nettest.All}
		to.more = func() { // while some are served, the next come
			for range min(left, 10) {
				require.True(t, f.arrive(raw(1, 60), 3, 0))
				left--
			}
		}
		c.Connect(to)
		before := f.irqs
		f.arrive(raw(1, 60), 3, 0)
		synctest.Wait()
		require.Len(t, to.Take(), 1001)
		require.LessOrEqual(t, f.irqs-before, 2)
	})
}

func TestLink(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		var seen []bool
		c.OnChange(func() { seen = append(seen, c.Up()) })
		f.link(false)
		synctest.Wait()
		require.Equal(t, []bool{false}, seen)
		require.Zero(t, c.Send([]ether.Frame{frame(1, 60)}))
		f.link(true)
		synctest.Wait()
		require.Equal(t, []bool{false, true}, seen)
		f.machine.Unplug(f.device.Address)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		require.Equal(t, []bool{false, true, false}, seen)
	})
}

// TestLinkChangesWhileItIsLookedAt: the link comes when the clock's look has just read that
// there is none, and the interrupt's look overtakes that one.
func TestLinkChangesWhileItIsLookedAt(t *testing.T) {
	on(t, func(t *testing.T, f *fake, c *nicio.Card) {
		f.link(false)
		synctest.Wait()
		f.mu.Lock()
		f.looked = func() {
			f.link(true)
			for range 1000 {
				runtime.Gosched()
			}
		}
		f.mu.Unlock()
		for f.isDark() {
			time.Sleep(time.Millisecond)
		}
		synctest.Wait()
		require.True(t, c.Up())
	})
}

func TestAddressInTheEEPROM(t *testing.T) {
	for _, product := range []uint16{product82540EM, product82574L, product82576} {
		f := newFake(product)
		f.bare = true
		c, err := Open(f.device, 1)
		require.NoError(t, err)
		require.Equal(t, macA, c.MAC())
		require.NoError(t, c.Close())
		f.machine.Close()
	}
}

// TestCardsThatCannotBeUsed: the error says why, and names the device once.
func TestCardsThatCannotBeUsed(t *testing.T) {
	f := newFake(product82540EM)
	defer f.machine.Close()
	fails := func(why string) {
		_, err := Open(f.device, 1)
		require.ErrorContains(t, err, why)
		require.Equal(t, 1, strings.Count(err.Error(), f.device.String()), err)
		require.Zero(t, f.machine.Mem.Blocks())
	}
	line, err := f.machine.Line(int(f.function.Config[0x3c]))
	require.NoError(t, err)
	fails("the line has a driver")
	require.NoError(t, line.Close())
	f = newFake(product82574L)
	defer f.machine.Close()
	f.machine.Mem.Fail = 1
	fails("no memory")
	f.machine.Unplug(pci.Address{Device: 3})
	fails("does not answer")
}

// TestASPM: both ends of an 82574L's link lose L0s and L1, and keep their other settings.
func TestASPM(t *testing.T) {
	const linkControl, commonClock, aspm = 0x10, 0x40, 3
	synctest.Test(t, func(t *testing.T) {
		f := newFake(product82574L)
		m := pcitest.New()
		defer m.Close()
		port := pcitest.NewFunction(vendorIntel, 1, 0x060400)
		port.Config[0x0e], port.Config[0x19] = 1, 1
		var controls []*byte
		for _, end := range []*pcitest.Function{port, f.function} {
			at := end.AddCapability(pci.CapExpress, make([]byte, 0x12)) + linkControl
			end.Config[at] = commonClock | aspm
			end.SetWritable(at, 0xff)
			controls = append(controls, &end.Config[at])
		}
		m.Plug(pci.Address{Device: 1}, port)
		m.Plug(pci.Address{Bus: 1}, f.function)
		f.machine = m
		c, err := Open(pci.Scan(m)[0], 1)
		require.NoError(t, err)
		require.NoError(t, c.Close())
		for _, control := range controls {
			require.EqualValues(t, commonClock, *control)
		}
	})
}
