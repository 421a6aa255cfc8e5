package vswitch

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

// card is a card of the machine.
type card struct {
	nettest.Sink
	up      atomic.Bool
	to      atomic.Pointer[ether.Port]
	changed atomic.Pointer[func()]
}

func newCard(up bool) *card {
	c := &card{Takes: nettest.All}
	c.up.Store(up)
	return c
}

func (c *card) Connect(to ether.Port) { c.to.Store(&to) }
func (c *card) Up() bool              { return c.up.Load() }
func (c *card) OnChange(f func())     { c.changed.Store(&f) }
func (c *card) Close() error          { return nil }

func (c *card) set(up bool) {
	c.up.Store(up)
	if f := *c.changed.Load(); f != nil {
		f()
	}
}

// arrive brings a frame from outside.
func (c *card) arrive(frame []byte) { send(*c.to.Load(), frame) }

func TestFailover(t *testing.T) {
	l := newLAN(t, Config{UplinkVLAN: 7})
	a, toA := l.plug(PortConfig{MAC: mac(1), VLAN: 7, Tagged: []uint16{8}})
	first, second := newCard(true), newCard(true)
	u1 := l.AddUplink(first)
	u2 := l.AddUplink(second)
	require.True(t, u1.Active())
	own := []nettest.Got{{Data: reverseRequest(mac(1))}, {Data: nettest.Tag(reverseRequest(mac(1)), 8)}}
	require.ElementsMatch(t, own, first.Take())

	first.arrive(hello(mac(50), mac(1)))
	second.arrive(hello(mac(50), ether.Broadcast))
	require.Len(t, toA.Take(), 1, "not once by each card")
	require.EqualValues(t, 1, l.UplinkStats().Sent.Drops[Inactive])
	send(a, hello(mac(1), mac(50)))
	require.Len(t, first.Take(), 1)

	first.set(false)
	require.ElementsMatch(t, own, second.Take(), "the switches outside learn it at once")
	send(a, hello(mac(1), mac(50)))
	require.Len(t, second.Take(), 1)
	require.Empty(t, first.Take())
	first.set(true)
	require.True(t, u2.Active(), "no change without need")

	second.set(false)
	require.True(t, u1.Active())
	first.set(false)
	first.Take()
	send(a, hello(mac(1), mac(50)))
	require.EqualValues(t, 1, l.UplinkStats().Received.Drops[NoReceiver])
	second.set(true)
	u2.Remove()
	require.False(t, u2.Active())
	require.Nil(t, *second.to.Load())
	require.Len(t, second.Take(), 2, "announced before it went")
}

func TestWhatComesBackFromOutside(t *testing.T) {
	l := newLAN(t, Config{})
	_, toA := l.plug(PortConfig{MAC: mac(1)})
	c := newCard(true)
	l.AddUplink(c)
	c.arrive(hello(mac(1), ether.Broadcast))
	require.Empty(t, toA.Take())
	require.EqualValues(t, 1, l.UplinkStats().Sent.Drops[TakenMAC])
}

func TestOnlyTheMachinesCardsVouchForChecksums(t *testing.T) {
	l := newLAN(t, Config{})
	a, toA := l.plug(PortConfig{MAC: mac(1)})
	_, toB := l.plug(PortConfig{MAC: mac(2)})
	c := newCard(true)
	l.AddUplink(c)
	f := nettest.Frame(hello(mac(1), mac(2)))
	f.Valid = true
	a.Send([]ether.Frame{f})
	require.False(t, toB.Take()[0].Valid)
	f = nettest.Frame(hello(mac(9), mac(1)))
	f.Valid = true
	(*c.to.Load()).Send([]ether.Frame{f})
	require.True(t, toA.Take()[0].Valid)
}

// TestReserved: what is for the next bridge only reaches who looks at it, by each card.
func TestReserved(t *testing.T) {
	l := newLAN(t, Config{})
	_, toA := l.plug(PortConfig{MAC: mac(1)})
	first, second := newCard(true), newCard(true)
	l.AddUplink(first)
	waits := l.AddUplink(second)
	first.Take()
	var got []int
	waits.OnReserved(func(f *ether.Frame) { got = append(got, f.Len) })
	frame := hello(mac(50), ether.MAC{0x01, 0x80, 0xC2, 0, 0, 0x0E})
	first.arrive(frame)
	second.arrive(hello(mac(50), ether.Broadcast))
	require.Empty(t, got)
	second.arrive(frame)
	require.Equal(t, []int{len(frame)}, got)
	require.Empty(t, toA.Take())

	waits.Emit(frame)
	require.Equal(t, []nettest.Got{{Data: frame}}, second.Take())
	require.Empty(t, first.Take())
}
