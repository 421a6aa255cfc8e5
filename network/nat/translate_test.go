package nat

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

func TestPacketsAreTranslatedBothWays(t *testing.T) {
	r, taken := newRig(t), map[uint16]bool{}
	for i := range 500 {
		own, payload := port(web, uint16(1+rand.N(0xFFFF))), bytes.Repeat([]byte{byte(rand.Uint32())}, i)
		remotePort := dhcpPort + 1 + rand.N[uint16](0xFFFF) // any but DHCP's, to which the router lets no guest send
		to := netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 51, byte(i >> 8), byte(i)}), remotePort)
		for _, build := range []func(from, to netip.AddrPort) []byte{
			func(from, to netip.AddrPort) []byte { return datagram(from, to, payload) },
			func(from, to netip.AddrPort) []byte { return segmentWith(from, to, ack, nil, payload) },
		} {
			got := r.send(web, build(own, to))
			seen := node(sourceOf(got).Port())
			require.Equal(t, routed(build(seen, to)), got)
			require.GreaterOrEqual(t, int(seen.Port()), FirstPort)
			require.True(t, own.Port() < FirstPort || own.Port() == seen.Port() || taken[own.Port()], "a free port is kept")
			taken[seen.Port()] = true
			require.Equal(t, routed(build(to, own)), r.receive(web, build(to, seen)))
		}
		got := r.send(web, message(own.Addr(), to.Addr(), 8<<8, own.Port(), 7, payload))
		id := be.Uint16(got[24:])
		require.Equal(t, routed(message(nodeIP, to.Addr(), 8<<8, id, 7, payload)), got)
		require.Equal(t, routed(message(to.Addr(), own.Addr(), 0, own.Port(), 7, payload)), r.receive(web, message(to.Addr(), nodeIP, 0, id, 7, payload)))
	}
	require.Empty(t, r.host.Take())
}

func TestUDPWithoutChecksumGetsNone(t *testing.T) {
	packet := datagram(port(web, 5), server, []byte("x"))
	packet[26], packet[27] = 0, 0
	require.Zero(t, be.Uint16(newRig(t).send(web, packet)[26:]))
}

func TestGuestsWithOnePortStayApart(t *testing.T) {
	r := newRig(t)
	a, b := r.connect(web, port(web, 40000), server), r.connect(db, port(db, 40000), server)
	require.NotEqual(t, a, b)
	require.NotNil(t, r.receive(web, segment(server, a, ack)))
	require.NotNil(t, r.receive(db, segment(server, b, ack)))
	require.Equal(t, 2, r.in.Status().Connections)
}

func TestTheNodeKeepsItsFrames(t *testing.T) {
	r := newRig(t)
	seen := r.connect(web, port(web, 40000), server)
	var batch []ether.Frame
	var want [][]byte
	for _, packet := range [][]byte{
		segment(server, node(443), syn), segment(server, node(16000), ack), segment(at("198.51.100.8:80"), seen, ack),
		datagram(server, seen, nil), message(server.Addr(), nodeIP, 8<<8, 40000, 1, nil), fragmentsOf(datagram(server, seen, make([]byte, 99)), 48)[1],
	} {
		want = append(want, packet)
		for _, p := range [][]byte{packet, segment(server, seen, ack)} {
			batch = append(batch, nettest.Frame(nettest.Ethernet(nodeMAC, routerMAC, 0x0800, p)))
		}
	}
	require.Equal(t, len(batch), r.out.Input(batch, &r.host))
	require.Equal(t, want, packetsIn(&r.host))
	require.Len(t, r.lab.Take(), len(want))
}

func TestHeartbeatsDoNotWaitForTheLock(t *testing.T) {
	r := newRig(t)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, packet := range [][]byte{datagram(server, node(7443), nil), segment(server, node(443), ack), segment(server, node(10000), ack)} {
		r.fromOutside(nettest.Ethernet(nodeMAC, routerMAC, 0x0800, packet))
	}
	require.Len(t, r.host.Take(), 3)
}

func TestOffloadsStay(t *testing.T) {
	r := newRig(t)
	own := port(web, 5000)
	seen, payload := r.connect(web, own, server), bytes.Repeat([]byte("payload"), 3000)
	offload := ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, HeaderLen: 54, SegmentSize: 1460}
	partial := func(from, to netip.AddrPort) []byte {
		packet := segmentWith(from, to, ack, nil, payload)
		be.PutUint16(packet[36:], pseudoSum(from.Addr(), to.Addr(), tcp, len(packet)-20))
		return packet
	}
	large := func(to, from ether.MAC, packet []byte) []ether.Frame {
		f := nettest.Frame(nettest.Ethernet(to, from, 0x0800, packet), 20, 300, 9000)
		f.Offload = offload
		return []ether.Frame{f}
	}
	sent := large(gatewayMAC, web.MAC, partial(own, server))
	r.in.Send(sent)
	require.Equal(t, []nettest.Got{{Data: nettest.Ethernet(routerMAC, nodeMAC, 0x0800, routed(partial(seen, server))), Offload: offload}}, r.uplink.Take())
	require.Equal(t, large(gatewayMAC, web.MAC, partial(own, server)), sent, "the guest's memory is not written")
	r.out.Input(large(nodeMAC, routerMAC, partial(server, seen)), &r.host)
	require.Equal(t, []nettest.Got{{Data: nettest.Ethernet(web.MAC, gatewayMAC, 0x0800, routed(partial(server, own))), Offload: offload}}, r.lab.Take())
}

func TestICMPErrorsAreTranslated(t *testing.T) {
	r, hop := newRig(t), ip("203.0.113.1")
	own := port(web, 5000)
	for _, build := range []func(from, to netip.AddrPort) []byte{
		func(from, to netip.AddrPort) []byte { return datagram(from, to, []byte("odd")) },
		func(from, to netip.AddrPort) []byte { return segmentWith(from, to, ack, nil, make([]byte, 400)) },
	} {
		left := r.send(web, build(own, server))
		for _, size := range []int{28, len(left)} {
			want := message(hop, own.Addr(), 3<<8|4, 0, 1400, routed(build(own, server))[:size])
			require.Equal(t, routed(want), r.receive(web, message(hop, nodeIP, 3<<8|4, 0, 1400, left[:size])))
		}
		came := r.receive(web, build(server, sourceOf(left)))
		want := message(nodeIP, server.Addr(), 3<<8|3, 0, 0, routed(build(server, sourceOf(left))))
		require.Equal(t, routed(want), r.send(web, message(own.Addr(), server.Addr(), 3<<8|3, 0, 0, came)))
		require.Nil(t, r.send(db, message(db.Reserved[0], server.Addr(), 3<<8|3, 0, 0, came)), "it is not that guest's connection")
	}
	ping := message(own.Addr(), server.Addr(), 8<<8, 1, 1, nil)
	got := r.receive(web, message(hop, nodeIP, 11<<8, 0, 0, r.send(web, ping)))
	require.Equal(t, routed(message(hop, own.Addr(), 11<<8, 0, 0, routed(ping))), got)
}

func TestTTLExpires(t *testing.T) {
	r := newRig(t)
	last := func(packet []byte) []byte { return edited(packet, func(ip []byte) { ip[8] = 1 }) }
	seen, packet := r.connect(web, port(web, 5000), server), last(datagram(port(web, 1), server, nil))
	require.Nil(t, r.send(web, packet))
	r.requireError(r.toGuest(web), gatewayIP, 11<<8, 0, packet)
	packet = last(segment(server, seen, ack))
	require.Nil(t, r.receive(web, packet))
	r.requireError(r.only(&r.uplink, routerMAC, nodeMAC), nodeIP, 11<<8, 0, packet)
	for range 1000 {
		r.send(web, last(datagram(port(web, 1), server, nil)))
	}
	require.Less(t, len(r.lab.Take()), repliesPerSecond)
}

func TestSmallerMTU(t *testing.T) {
	r, own := newRig(t), port(web, 40000)
	r.setUplink(1000)
	for _, lead := range [][]byte{{1, 1, 4, 2}, {1}} { // the second puts the value at an odd offset
		mss := func(size uint16) []byte { return slices.Concat(lead, words(0x0204, size), make([]byte, 4-len(lead))) }
		require.Equal(t, routed(segment(node(40000), server, syn, mss(960)...)), r.send(web, segment(own, server, syn, mss(1460)...)))
		require.Equal(t, routed(segment(server, own, syn|ack, mss(536)...)), r.receive(web, segment(server, node(40000), syn|ack, mss(536)...)))
	}
	payload := bytes.Repeat([]byte("abc"), 470)
	atomic := func(packet []byte) []byte { return edited(packet, func(ip []byte) { ip[6] = 0x40 }) }
	require.Nil(t, r.send(web, atomic(datagram(own, server, payload))))
	r.requireError(r.toGuest(web), gatewayIP, 3<<8|4, 1000, atomic(datagram(own, server, payload)))

	f := nettest.Frame(nettest.Ethernet(gatewayMAC, web.MAC, 0x0800,
		nettest.IP(own.Addr(), server.Addr(), 0, udp, nil, nettest.Datagram(own.Addr(), server.Addr(), 40000, 80, payload))))
	f.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 6}
	r.in.Send([]ether.Frame{f})
	got := packetsIn(&r.uplink)
	want := edited(routed(datagram(node(40000), server, payload)), func(ip []byte) { copy(ip[4:6], got[0][4:]) })
	require.Equal(t, fragmentsOf(want, 976), got)

	r.setUplink(9000)
	jumbo := make([]byte, 4000)
	require.Nil(t, r.receive(web, atomic(datagram(server, node(40000), jumbo))))
	r.requireError(r.only(&r.uplink, routerMAC, nodeMAC), nodeIP, 3<<8|4, 1500, atomic(datagram(server, node(40000), jumbo)))
	r.fromOutside(nettest.Ethernet(nodeMAC, routerMAC, 0x0800, datagram(server, node(40000), jumbo)))
	require.Equal(t, fragmentsOf(routed(datagram(server, own, jumbo)), 1480), packetsIn(&r.lab))
}

func TestFragments(t *testing.T) {
	r, payload := newRig(t), bytes.Repeat([]byte("abc"), 1000)
	var ids []uint16
	for i, n := range []NIC{web, db} {
		own, seen := port(n, uint16(40000+i)), node(uint16(40000+i))
		pieces := fragmentsOf(datagram(own, server, payload), 1480)
		require.Nil(t, r.send(n, pieces[1]), "without its first fragment")
		var got [][]byte
		for _, piece := range pieces {
			got = append(got, r.send(n, piece))
		}
		ids = append(ids, be.Uint16(got[0][4:]))
		require.Equal(t, fragmentsOf(edited(routed(datagram(seen, server, payload)), func(ip []byte) { be.PutUint16(ip[4:], ids[i]) }), 1480), got)
		for at, piece := range fragmentsOf(datagram(server, seen, payload), 1480) {
			require.Equal(t, fragmentsOf(routed(datagram(server, own, payload)), 1480)[at], r.receive(n, piece))
		}
	}
	require.NotEqual(t, ids[0], ids[1], "the server would mix their fragments")
}

func TestGuestsLoseTheDSCPOfHeartbeats(t *testing.T) {
	r := newRig(t)
	for sent, left := range map[byte]byte{48<<2 | 1: 1, 56 << 2: 0, 46 << 2: 46 << 2} {
		got := r.send(web, edited(datagram(port(web, 40000), server, nil), func(ip []byte) { ip[1] = sent }))
		require.Equal(t, edited(routed(datagram(node(40000), server, nil)), func(ip []byte) { ip[1] = left }), got)
	}
}

func TestNextHops(t *testing.T) {
	r, neighbour, mac := newRig(t), at("192.0.2.9:7"), ether.MAC{2, 0, 0, 0, 2, 9}
	frame := func(i byte) []byte {
		return nettest.Ethernet(gatewayMAC, web.MAC, 0x0800, datagram(port(web, 40000), neighbour, []byte{i}))
	}
	left := func(i byte) nettest.Got {
		return nettest.Got{Data: nettest.Ethernet(mac, nodeMAC, 0x0800, routed(datagram(node(40000), neighbour, []byte{i})))}
	}
	request := nettest.Got{Data: arpFrame(1, nodeMAC, nodeIP, neighbour.Addr())}
	for i := range 200 { // another guest's scan takes neither the room nor the requests
		r.fromGuest(nettest.Ethernet(gatewayMAC, db.MAC, 0x0800, datagram(port(db, 1), netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(20 + i)}), 1), nil)))
	}
	require.Len(t, r.uplink.Take(), repliesPerSecond)
	r.fromGuest(frame(1))
	r.fromGuest(frame(2))
	require.Equal(t, []nettest.Got{request}, r.uplink.Take())
	r.fromOutside(arpFrame(2, mac, neighbour.Addr(), nodeIP))
	require.Equal(t, []nettest.Got{left(1), left(2)}, r.uplink.Take())
	require.Len(t, r.host.Take(), 1, "the node sees ARP too")

	r.time += reachableTime
	for range maxProbes {
		r.fromGuest(frame(3))
		r.fromGuest(frame(4))
		require.Equal(t, []nettest.Got{left(3), request, left(4)}, r.uplink.Take())
		r.time += time.Second
	}
	r.fromGuest(frame(5))
	require.Equal(t, []nettest.Got{request}, r.uplink.Take())
}

type discard struct{ frames, unmarked int }

func (*discard) Features() ether.Features { return nettest.All }
func (d *discard) Send(frames []ether.Frame) int {
	for i := range frames {
		d.frames++
		if !frames[i].Routed {
			d.unmarked++
		}
	}
	return len(frames)
}

// exchange returns a function that sends a packet out and one back, of a new connection if fresh.
func exchange(r *rig, d *discard, fresh bool) func() {
	r.in.link.port, r.out.link.port = d, d
	out := nettest.Ethernet(gatewayMAC, web.MAC, 0x0800, segment(port(web, 40000), server, ack))
	back := nettest.Ethernet(nodeMAC, routerMAC, 0x0800, segment(server, node(40000), ack))
	if fresh {
		out[47], back[47] = syn, rst
	}
	outs, backs := []ether.Frame{nettest.Frame(out)}, []ether.Frame{nettest.Frame(back)}
	return func() {
		r.in.Send(outs)
		r.out.Input(backs, d)
	}
}

func TestFramesAllocateNothing(t *testing.T) {
	if raceDetector {
		t.Skip("a sync.Pool drops objects")
	}
	for _, fresh := range []bool{false, true} {
		var d discard
		require.Zero(t, testing.AllocsPerRun(99, exchange(newRig(t), &d, fresh)))
		require.Equal(t, discard{frames: 200}, d)
	}
	r := newRig(t)
	r.setUplink(1000)
	exchange(r, new(discard), false)
	others := []ether.Frame{nettest.Frame(arpFrame(1, web.MAC, web.Reserved[0], gatewayIP))}
	for _, to := range []string{"127.0.0.1:1", "192.0.2.9:1", "198.51.100.1:1"} {
		others = append(others, nettest.Frame(nettest.Ethernet(gatewayMAC, web.MAC, 0x0800, datagram(port(web, 1), at(to), make([]byte, 1400)))))
	}
	require.Zero(t, testing.AllocsPerRun(99, func() { r.in.Send(others) }))
}

func BenchmarkExchange(b *testing.B) {
	for name, fresh := range map[string]bool{"established": false, "new": true} {
		b.Run(name, func(b *testing.B) {
			for f := exchange(newRig(b), new(discard), fresh); b.Loop(); {
				f()
			}
		})
	}
}
