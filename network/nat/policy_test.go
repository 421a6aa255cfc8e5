package nat

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

func TestForbiddenDestinations(t *testing.T) {
	r := newRig(t)
	r.AddInside(new(nettest.Sink), gatewayMAC, prefix("192.168.60.0/24"), t.Logf)
	storage := at("10.9.0.20:3260")
	seen := r.connect(web, port(web, 1), storage)
	r.change(func(s *Settings) {
		s.Forbidden = []Target{{Subnet: prefix("10.9.0.0/24")}, {prefix("198.51.100.7/32"), 443}, {Subnet: prefix("fd00::/8")}}
	})
	require.Nil(t, r.receive(web, segment(storage, seen, ack)), "an open connection ends too")
	for _, to := range []string{
		"192.0.2.5:443", "192.0.2.255:1", "10.9.0.20:3260", "198.51.100.7:443", "192.168.60.10:1", "192.168.50.11:1",
		"127.0.0.1:1", "169.254.1.1:1", "0.0.0.1:1", "224.0.0.251:1", "255.255.255.255:1",
	} {
		for _, packet := range [][]byte{segment(port(web, 1), at(to), syn), segment(port(web, 1), at(to), ack), datagram(port(web, 1), at(to), nil)} {
			require.Nil(t, r.send(web, packet), to)
			r.requireError(r.toGuest(web), gatewayIP, 3<<8|13, 0, packet)
		}
	}
	require.NotNil(t, r.send(web, segment(port(web, 1), server, syn)), "another port of that member")

	for _, packet := range [][]byte{
		nettest.IP(web.Reserved[0], server.Addr(), 0, 4, nil, segment(port(web, 1), storage, syn)),
		nettest.IP(web.Reserved[0], server.Addr(), 0, udp, []byte{1, 1, 1, 1}, make([]byte, 8)),
		message(web.Reserved[0], server.Addr(), 5<<8, 0, 0, nil),
	} {
		require.Nil(t, r.send(web, packet))
	}
	require.Equal(t, 3, r.dropped(Invalid))
}

func TestOnlyNamesAndPingsReachTheGateway(t *testing.T) {
	r, stack := newRig(t), nettest.Sink{Takes: nettest.All}
	r.in.Local().Connect(&stack)
	gateway := func(p uint16) netip.AddrPort { return netip.AddrPortFrom(gatewayIP, p) }
	want := [][]byte{datagram(port(web, 1), gateway(53), nil), segment(port(web, 1), gateway(53), syn), message(web.Reserved[0], gatewayIP, 8<<8, 1, 1, nil)}
	for _, packet := range append(want, segment(port(web, 1), gateway(443), syn), datagram(at("192.168.50.11:1"), gateway(53), nil)) {
		require.Nil(t, r.send(web, packet))
	}
	require.Equal(t, want, packetsIn(&stack))
	for range localPerSecond {
		r.send(web, want[0])
	}
	r.send(db, datagram(port(db, 1), gateway(53), nil))
	require.Equal(t, len(want), r.dropped(OverRate))
}

func TestSpoofedSources(t *testing.T) {
	r := newRig(t)
	r.connect(db, port(db, 1), server)
	r.fromGuest(arpFrame(2, web.MAC, db.Reserved[0], db.Reserved[0]))
	for _, from := range []string{"192.168.50.11:1", "192.168.50.1:1", "192.168.50.255:1", "192.0.2.5:1", "0.0.0.0:1"} {
		require.Nil(t, r.send(web, segment(at(from), server, ack)), from)
	}
	require.Equal(t, 5, r.dropped(Spoofed))
	require.Len(t, r.logged, 1)
	require.Contains(t, r.logged[0], "VM web uses 192.168.50.11, which belongs to VM db")
}

func TestFloodCostsNoOtherGuestAConnection(t *testing.T) {
	r := newRig(t)
	r.change(func(s *Settings) { s.Forwards = []Forward{{Protocol: udp, Port: 53, VM: "db", To: 53}} })
	kept := r.connect(db, port(db, 1), server)
	for p := range uint16(MaxConnections) {
		if left := r.send(web, segment(port(web, p), server, syn)); left != nil {
			r.receive(web, segment(server, sourceOf(left), syn|ack))
			r.send(web, segment(port(web, p), server, ack))
		}
	}
	require.Greater(t, r.dropped(TableFull), MaxConnections/5)
	for p := range uint16(4000) {
		r.receive(db, datagram(netip.AddrPortFrom(server.Addr(), p), node(53), nil))
	}
	for p := range uint16(1000) {
		r.connect(db, port(db, 2+p), server)
	}
	require.NotNil(t, r.receive(db, segment(server, kept, ack)))
}

func TestForwards(t *testing.T) {
	r, client := newRig(t), at("203.0.113.9:5555")
	open := r.connect(db, port(db, 1), server)
	ssh, static := Forward{Protocol: tcp, Port: 2222, VM: "web", To: 22}, ip("192.168.50.20")
	r.change(func(s *Settings) { s.Forwards = []Forward{ssh} })
	require.Equal(t, routed(segment(client, port(web, 22), syn)), r.receive(web, segment(client, node(2222), syn)))
	require.Equal(t, routed(segment(node(2222), client, syn|ack)), r.send(web, segment(port(web, 22), client, syn|ack)))

	r.change(func(s *Settings) {
		s.Forwards = []Forward{ssh, {Protocol: udp, Port: 51820, Address: static, To: 51820}, {Protocol: tcp, Port: 80, VM: "gone", To: 80}}
	})
	require.NotNil(t, r.receive(web, segment(client, node(2222), ack)))
	require.NotNil(t, r.receive(db, segment(server, open, ack)))
	require.Equal(t, ForwardStatus{ssh, web.Reserved[0], 1}, r.in.Status().Forwards[0])

	require.Nil(t, r.receive(web, segment(client, node(80), syn)))
	r.requireError(r.only(&r.uplink, routerMAC, nodeMAC), nodeIP, 3<<8|3, 0, segment(client, node(80), syn))
	require.Nil(t, r.receive(web, segment(port(db, 1), node(2222), syn)), "an inside source from outside")

	r.fromOutside(nettest.Ethernet(nodeMAC, routerMAC, 0x0800, datagram(client, node(51820), nil)))
	require.Equal(t, []nettest.Got{{Data: arpFrame(1, gatewayMAC, gatewayIP, static)}}, r.lab.Take())
	r.fromGuest(arpFrame(2, db.MAC, static, gatewayIP))
	require.NotEqual(t, node(51820), sourceOf(r.send(web, datagram(port(web, 51820), client, nil))), "it would get the forward's packets")
	require.Equal(t, routed(datagram(client, netip.AddrPortFrom(static, 51820), nil)), r.receive(db, datagram(client, node(51820), nil)))

	require.Empty(t, r.host.Take())
	r.change(func(s *Settings) { s.Forwards = nil })
	require.Nil(t, r.receive(web, segment(client, node(2222), ack)))
	require.Len(t, r.host.Take(), 1)
}

func TestConnectionsEnd(t *testing.T) {
	own := at("192.168.50.20:1")
	for name, end := range map[string]func(r *rig){
		"the VM stops":          func(r *rig) { r.change(func(s *Settings) { s.NICs[0].Running = false }) },
		"there is no way out":   func(r *rig) { r.change(func(s *Settings) { s.Via = nil }) },
		"the network is gone":   func(r *rig) { r.in.Close() },
		"the node's is another": func(r *rig) { r.out.Configure([]netip.Prefix{prefix("192.0.2.6/24")}, nil) },
		"the address has moved": func(r *rig) { r.fromGuest(arpFrame(2, db.MAC, own.Addr(), own.Addr())) },
	} {
		r := newRig(t)
		seen := r.connect(web, own, server)
		end(r)
		require.Nil(t, r.receive(web, segment(server, seen, ack)), name)
		require.Zero(t, r.in.Status().Connections, name)
	}
}

// FuzzFrames sends any two frames from either side. What leaves has the node's source, and a permitted destination.
func FuzzFrames(f *testing.F) {
	own := port(web, 40000)
	for _, packet := range [][]byte{
		segment(own, server, syn, 1, 2, 4, 9, 9, 0, 0, 0), datagram(own, server, make([]byte, 1200)), fragmentsOf(datagram(own, server, make([]byte, 99)), 48)[0],
		message(own.Addr(), server.Addr(), 3<<8|3, 0, 0, segment(server, own, ack)), request(web.MAC, 1, netip.Addr{})[14:],
	} {
		back := message(server.Addr(), nodeIP, 3<<8, 0, 0, segment(node(40000), server, ack))
		f.Add(nettest.Ethernet(gatewayMAC, web.MAC, 0x0800, packet), nettest.Ethernet(nodeMAC, routerMAC, 0x0800, back), uint16(0))
	}
	f.Add(arpFrame(1, db.MAC, ip("192.168.50.99"), gatewayIP), nettest.Ethernet(nodeMAC, routerMAC, 0x0800, datagram(server, node(53), nil)), uint16(9))
	r := newRig(f)
	r.setUplink(1000)
	r.change(func(s *Settings) { s.Forwards = []Forward{{Protocol: udp, Port: 53, VM: "db", To: 53}} })
	r.connect(web, own, server)
	f.Fuzz(func(t *testing.T, inside, outside []byte, segmentSize uint16) {
		r.failed = func(reason any, stack []byte) { t.Errorf("%v\n%s", reason, stack) }
		frame := nettest.Frame(inside, 30)
		if segmentSize != 0 {
			frame.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16 - segmentSize&1*10, Segment: ether.TCP4 + ether.Segmentation(segmentSize&1*2), SegmentSize: segmentSize / 2}
		}
		r.time += 1e7
		r.in.Send([]ether.Frame{frame, frame})
		for _, got := range r.uplink.Take() {
			if be.Uint16(got.Data[12:]) == 0x0800 {
				to := netip.AddrFrom4([4]byte(got.Data[30:]))
				require.Equal(t, nodeIP.AsSlice(), got.Data[26:30])
				require.True(t, to.IsGlobalUnicast() && to != nodeIP && !r.in.prefix.Contains(to), to)
			}
		}
		r.fromOutside(outside)
		r.fromOutside(arpFrame(2, routerMAC, routerIP, nodeIP))
		_, _, _ = r.uplink.Take(), r.lab.Take(), r.host.Take()
	})
}

func TestAGuestOverItsRateKeepsNoNeighbourFromOthers(t *testing.T) {
	r, printer := newRig(t), at("192.0.2.77:631")
	for range repliesPerSecond {
		r.send(web, segment(port(web, 1), node(443), syn))
	}
	require.Nil(t, r.send(web, segment(port(web, 1), printer, syn)))
	r.fromGuest(nettest.Ethernet(gatewayMAC, db.MAC, 0x0800, segment(port(db, 1), printer, syn)))
	require.Equal(t, []nettest.Got{{Data: arpFrame(1, nodeMAC, nodeIP, printer.Addr())}}, r.uplink.Take())
}

func TestAForwardedConnectionOutlastsARename(t *testing.T) {
	r, client := newRig(t, web), at("203.0.113.9:5555")
	r.change(func(s *Settings) { s.Forwards = []Forward{{Protocol: tcp, Port: 2222, VM: "web", To: 22}} })
	require.NotNil(t, r.receive(web, segment(client, node(2222), syn)))
	require.NotNil(t, r.send(web, segment(port(web, 22), client, syn|ack)))
	shop := web
	shop.VM = "shop"
	r.change(func(s *Settings) { s.NICs = []NIC{shop} })
	require.NotNil(t, r.receive(shop, segment(client, node(2222), ack)))
	r.change(func(s *Settings) { s.Forwards = []Forward{{Protocol: tcp, Port: 2222, VM: "shop", To: 22}} })
	require.NotNil(t, r.receive(shop, segment(client, node(2222), ack)))
}

func TestAForwardByNameLeadsToNoOtherVM(t *testing.T) {
	twin := db
	twin.Reserved = web.Reserved
	r, client := newRig(t, web, twin), at("203.0.113.9:5555")
	r.change(func(s *Settings) { s.Forwards = []Forward{{Protocol: tcp, Port: 2222, VM: "web", To: 22}} })
	r.fromGuest(arpFrame(2, twin.MAC, web.Reserved[0], web.Reserved[0]))
	require.Nil(t, r.receive(twin, segment(client, node(2222), syn)))
}

// From the node's address, a guest could release the node's lease.
func TestGuestsReachNoDHCPServerOutside(t *testing.T) {
	r := newRig(t)
	require.Nil(t, r.send(web, datagram(port(web, 68), netip.AddrPortFrom(routerIP, dhcpPort), nil)))
	require.Equal(t, 1, r.dropped(Forbidden))
}
