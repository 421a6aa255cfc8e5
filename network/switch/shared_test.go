package vswitch

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

func TestAPortMoves(t *testing.T) {
	first, second, outside := newLAN(t, Config{}), newLAN(t, Config{}), newCard(true)
	second.AddUplink(outside)
	p, got := first.plug(PortConfig{MAC: mac(1), Group: "a"})
	old, atOld := first.plug(PortConfig{})
	other, atOther := second.plug(PortConfig{MAC: mac(2), VLAN: 7})
	var links []bool
	p.OnChange(func() { links = append(links, p.Up()) })
	outside.Take()

	require.NoError(t, p.MoveTo(second.Switch, PortConfig{Group: "b", VLAN: 7}))
	require.Equal(t, []bool{false, true}, links)
	require.Len(t, outside.Take(), 1, "announced")
	require.Equal(t, []*Port{old}, first.Ports())
	send(p, hello(mac(1), mac(2)))
	send(old, hello(mac(3), mac(1)))
	send(other, hello(mac(2), mac(1)))
	require.Equal(t, []int{1, 0, 1}, []int{len(got.Take()), len(atOld.Take()), len(atOther.Take())})

	first.plug(PortConfig{MAC: mac(1)})
	require.ErrorContains(t, p.MoveTo(first.Switch, PortConfig{Group: "a"}), "has the MAC")
	require.True(t, p.Up() && p.Group() == "b", "nothing has changed")
	require.NoError(t, p.Close())
	require.Equal(t, []*Port{other}, second.Ports())
}

// No frame gets the switch of one configuration and the VLAN of the other.
func TestMovesLeakNoFrame(t *testing.T) {
	var switches [2]*Switch
	var foreign [2]*Port
	for i := range switches {
		switches[i], _ = New(Config{})
		foreign[i], _ = switches[i].Add(PortConfig{VLAN: uint16(2 - i)})
	}
	p, err := switches[0].Add(PortConfig{MAC: mac(1), AnyMAC: true, VLAN: 1})
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for i := range 20_000 {
			send(p, hello(mac(byte(i)), ether.Broadcast))
		}
	})
	for i := range 500 {
		require.NoError(t, p.MoveTo(switches[i%2], PortConfig{AnyMAC: true, VLAN: uint16(1 + i%2)}))
	}
	running.Wait()
	require.Equal(t, [2]Stats{}, [2]Stats{foreign[0].Stats(), foreign[1].Stats()})
}

func TestAPortHasItsOwnMTU(t *testing.T) {
	l := newLAN(t, Config{MTU: 9000})
	small, _ := l.plug(PortConfig{MTU: 1500})
	send(small, nettest.Ethernet(ether.Broadcast, mac(1), 0x88B5, make([]byte, 1501)))
	require.Equal(t, []int{1500, 1}, []int{small.Features().MTU, int(small.Stats().Sent.Drops[TooLarge])})
}

// filterFunc decides by the direction and the VLAN.
type filterFunc func(inbound bool, vlan uint16) bool

func (f filterFunc) Passes(_ *packet.Packet, inbound bool, vlan uint16) bool {
	return f(inbound, vlan)
}

func TestAFilterSeesEveryFrameOfItsPort(t *testing.T) {
	l := newLAN(t, Config{})
	var seen []any
	p, got := l.plug(PortConfig{MAC: mac(1), VLAN: 5, Tagged: []uint16{6}, Promiscuous: true, Filter: filterFunc(func(inbound bool, vlan uint16) bool {
		seen = append(seen, inbound, int(vlan))
		return false
	})})
	a, atA := l.plug(PortConfig{MAC: mac(2), VLAN: 6})
	l.plug(PortConfig{MAC: mac(3), VLAN: 6})
	send(p, hello(mac(1), ether.Broadcast), nettest.Tag(hello(mac(1), mac(2)), 6))
	send(a, hello(mac(2), mac(1)), hello(mac(2), ether.Broadcast), hello(mac(2), mac(3)))
	require.Equal(t, []any{false, 0, false, 6, true, 6, true, 6, true, 6}, seen)
	require.Empty(t, append(got.Take(), atA.Take()...))
	require.Equal(t, []uint64{2, 3}, []uint64{p.Stats().Sent.Drops[Filtered], p.Stats().Received.Drops[Filtered]})
}

func TestOnlyTheNodesNetworkControlGetsPriority6(t *testing.T) {
	l, outside := newLAN(t, Config{}), newCard(true)
	l.AddUplink(outside)
	for _, c := range []struct {
		node      bool
		tos, want byte
	}{{true, 48 << 2, 6}, {true, 0, 0}, {false, 48 << 2, 0}} {
		p, _ := l.plug(PortConfig{VLAN: 10, Priority: c.node})
		frame := datagram(1)
		frame[15] = c.tos
		outside.Take()
		send(p, frame)
		require.Equal(t, c.want, outside.Take()[0].Data[14]>>5)
	}
}
