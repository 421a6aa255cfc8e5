package vswitch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

// bonded is a switch with one port, and uplinks that are Distributing.
type bonded struct {
	*lan
	port    *Port
	inside  *nettest.Sink
	cards   []*card
	uplinks []*Uplink
}

func newBonded(t *testing.T, hash ether.Layers, n int) *bonded {
	b := &bonded{lan: newLAN(t, Config{Aggregate: true, Hash: hash})}
	b.port, b.inside = b.plug(PortConfig{MAC: mac(1)})
	uses := map[*Uplink]Use{}
	for i := range n {
		b.cards = append(b.cards, newCard(true))
		b.uplinks = append(b.uplinks, b.AddUplink(b.cards[i]))
		require.False(t, b.uplinks[i].Active(), "not before LACP allows it")
		uses[b.uplinks[i]] = Distributing
	}
	b.SetUses(uses)
	require.Len(t, b.cards[0].Take(), 1, "announced")
	return b
}

// datagram is a frame of a flow.
func datagram(flow int) []byte {
	udp := nettest.Datagram(ip4(1), ip4(50), uint16(1000+flow), 53, []byte("data"))
	return nettest.Ethernet(mac(50), mac(1), packet.TypeIPv4, nettest.IP(ip4(1), ip4(50), 17, 17, nil, udp))
}

// ways tells by which card each of so many flows leaves.
func (b *bonded) ways(flows int) (way []int, count [4]int) {
	for flow := range flows {
		send(b.port, datagram(flow))
		for i, c := range b.cards {
			for range c.Take() {
				way = append(way, i)
				count[i]++
			}
		}
	}
	require.Len(b.t, way, flows)
	return way, count
}

func TestFlowsSpreadAndStay(t *testing.T) {
	b := newBonded(t, ether.Layer34, 3)
	before, count := b.ways(900)
	require.InDeltaSlice(t, []int{300, 300, 300, 0}, count[:], 50)
	require.EqualValues(t, count[2], b.uplinks[2].Stats().Received.Frames)
	require.EqualValues(t, 1+900, b.UplinkStats().Received.Frames)

	b.cards[0].set(false)
	after, count := b.ways(900)
	require.InDeltaSlice(t, []int{0, 450, 450, 0}, count[:], 50)
	for flow, way := range before {
		require.True(t, way == 0 || after[flow] == way, "flow %d has left a member that works", flow)
	}
	b.cards[0].set(true)
	after, _ = b.ways(900)
	require.Equal(t, before, after)

	_, count = newBonded(t, ether.Layer23, 3).ways(100)
	require.Contains(t, count, 100, "ports do not count")
}

// calls is a card that counts the calls of its Send.
type calls struct {
	*card
	n int
}

func (c *calls) Send(batch []ether.Frame) int {
	c.n++
	return len(batch)
}

func TestOneCallForEachMember(t *testing.T) {
	l := newLAN(t, Config{})
	cards := []*calls{{card: newCard(true)}, {card: newCard(true)}}
	l.SetUses(map[*Uplink]Use{l.AddUplink(cards[0]): Distributing, l.AddUplink(cards[1]): Distributing})
	p, _ := l.plug(PortConfig{})
	var batch []ether.Frame
	for flow := range 64 {
		batch = append(batch, nettest.Frame(datagram(flow)))
	}
	p.Send(batch)
	require.Equal(t, []int{1, 1}, []int{cards[0].n, cards[1].n})
	if !raceDetector {
		require.Zero(t, testing.AllocsPerRun(100, func() { p.Send(batch) }))
	}
}

func TestMembersWithDifferentOffloads(t *testing.T) {
	b := newBonded(t, ether.Layer34, 2)
	b.cards[1].Takes = ether.Features{MTU: 1500}
	var batch []ether.Frame
	for host := range byte(16) {
		tcp := nettest.Segment(ip4(1), ip4(host), 0, 0x10, make([]byte, 3000))
		f := nettest.Frame(nettest.Ethernet(mac(50), mac(1), packet.TypeIPv4, nettest.IP(ip4(1), ip4(host), 6, 6, nil, tcp)))
		f.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, SegmentSize: 1000}
		batch = append(batch, f)
	}
	b.port.Send(batch)
	whole, cut := b.cards[0].Take(), b.cards[1].Take()
	require.Equal(t, 16*3, len(whole)*3+len(cut))
	require.Equal(t, ether.TCP4, whole[0].Segment)
	require.Zero(t, cut[0].Offload)
}

func TestWhoCollects(t *testing.T) {
	b := newBonded(t, ether.Layer34, 4)
	b.SetUses(map[*Uplink]Use{b.uplinks[1]: Collecting, b.uplinks[2]: Blocked, b.uplinks[3]: Backup})
	collect := func(want ...int) {
		t.Helper()
		for i, c := range b.cards {
			c.arrive(hello(mac(50), ether.Broadcast))
			c.arrive(hello(mac(51), mac(50)))
			require.Len(t, b.inside.Take(), want[i], "card %d", i)
		}
		for _, c := range b.cards {
			require.Empty(t, c.Take(), "a frame went back outside")
		}
	}
	collect(1, 1, 0, 0)
	_, count := b.ways(20)
	require.Equal(t, 20, count[0])

	b.SetUses(map[*Uplink]Use{b.uplinks[0]: Blocked})
	require.Len(t, b.cards[3].Take(), 1, "the fallback is announced")
	collect(0, 0, 0, 1)
}

// replier answers from within its Send.
type replier struct {
	nettest.Sink
	by *Port
}

func (r *replier) Send(batch []ether.Frame) int {
	for flow := range batch {
		send(r.by, datagram(flow))
	}
	return len(batch)
}

func TestReceiverSendsWithinSend(t *testing.T) {
	b := newBonded(t, ether.Layer34, 2)
	b.port.Connect(&replier{Takes: nettest.All, by: b.port})
	other, _ := b.plug(PortConfig{})
	var batch []ether.Frame
	for n := range byte(100) {
		batch = append(batch, nettest.Frame(hello(mac(2), mac(100+n))), nettest.Frame(hello(mac(2), mac(1))))
	}
	other.Send(batch)
	require.Equal(t, 200, len(b.cards[0].Take())+len(b.cards[1].Take()))
}

func TestStrays(t *testing.T) {
	l := newLAN(t, Config{})
	l.plug(PortConfig{MAC: mac(1), VLAN: 7})
	first, second := newCard(true), newCard(true)
	active, standby := l.AddUplink(first), l.AddUplink(second)
	for _, c := range []*card{first, second} {
		c.arrive(nettest.Tag(hello(mac(50), mac(1)), 7))
		c.arrive(hello(mac(50), mac(1))) // in another VLAN
		c.arrive(nettest.Tag(hello(mac(51), mac(50)), 7))
		c.arrive(nettest.Tag(hello(mac(50), ether.Broadcast), 7))
	}
	require.Equal(t, []uint64{0, 1}, []uint64{active.Strays(), standby.Strays()})
}
