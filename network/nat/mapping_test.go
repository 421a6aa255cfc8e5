package nat

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

func (r *rig) setForwards(all ...Forward) { r.change(func(s *Settings) { s.Forwards = all }) }

func TestASocketHasOnePortForAllServers(t *testing.T) {
	r, stun, peer := newRig(t), at("198.51.100.7:3478"), at("198.51.100.8:30000")
	for _, p := range []uint16{123, 10002, 40000} {
		seen := map[netip.AddrPort]bool{}
		for _, n := range []NIC{web, db} { // the second guest finds its port taken
			public := sourceOf(r.send(n, datagram(port(n, p), stun, nil)))
			require.Equal(t, public, sourceOf(r.send(n, datagram(port(n, p), peer, nil))))
			seen[public] = true
		}
		require.Len(t, seen, 2)
		require.Equal(t, r.connect(db, port(db, p), stun), r.connect(db, port(db, p), peer))
	}
}

func TestAForwardIsItsSocketsMapping(t *testing.T) {
	r := newRig(t)
	r.setForwards(Forward{Protocol: udp, Port: 6000, More: 9, VM: "web", To: 5060}, Forward{Protocol: udp, Port: 500, VM: "web", To: 500})
	leaves := func(n NIC, from uint16, to string) uint16 {
		return sourceOf(r.send(n, datagram(port(n, from), at(to), nil))).Port()
	}
	require.EqualValues(t, 6002, leaves(web, 5062, "198.51.100.7:5060"))
	require.EqualValues(t, 500, leaves(web, 500, "198.51.100.7:500"))
	require.GreaterOrEqual(t, int(leaves(db, 5062, "198.51.100.7:5060")), FirstPort)
	require.GreaterOrEqual(t, int(leaves(web, 500, "198.51.100.7:2049")), FirstPort, "NFS trusts a privileged port")
}

func TestARangeIsForwarded(t *testing.T) {
	r := newRig(t)
	r.setForwards(Forward{Protocol: udp, Port: 6000, More: 9, VM: "web", To: 7000})
	for offset := range uint16(10) {
		require.Equal(t, routed(datagram(server, port(web, 7000+offset), nil)), r.receive(web, datagram(server, node(6000+offset), nil)))
	}
	require.Nil(t, r.receive(web, datagram(server, node(6010), nil)))
	require.EqualValues(t, 10, r.in.Status().Forwards[0].Accepted)

	r.change(func(s *Settings) { s.Domain = "other" })
	require.Equal(t, 10, r.in.Status().Connections)
}

// hairpin returns what the guest to gets for a packet of the guest from.
func (r *rig) hairpin(from, to NIC, packet []byte) []byte {
	r.Helper()
	r.fromGuest(nettest.Ethernet(gatewayMAC, from.MAC, 0x0800, packet))
	require.Empty(r, r.uplink.Take())
	require.Empty(r, r.host.Take())
	return r.toGuest(to)
}

func TestAGuestReachesAForwardByTheNodesAddress(t *testing.T) {
	r := newRig(t)
	r.setForwards(Forward{Protocol: tcp, Port: 8443, VM: "web", To: 443}, Forward{Protocol: udp, Port: 5353, VM: "web", To: 53})
	for _, client := range []NIC{db, web} {
		own := port(client, 40000)
		got := r.hairpin(client, web, segment(own, node(8443), syn))
		seen := sourceOf(got)
		require.Equal(t, nodeIP, seen.Addr())
		require.Equal(t, routed(segment(seen, port(web, 443), syn)), got)
		require.Equal(t, routed(segment(node(8443), own, syn|ack)), r.hairpin(web, client, segment(port(web, 443), seen, syn|ack)))
	}
	for _, part := range fragmentsOf(datagram(port(db, 40000), node(5353), make([]byte, 2000)), 1480) {
		require.Equal(t, web.Reserved[0].AsSlice(), r.hairpin(db, web, part)[16:20])
	}

	toNode := segment(port(db, 40001), node(443), syn)
	r.requireError(r.hairpin(db, db, toNode), gatewayIP, uint16(prohibited), 0, toNode)
	r.change(func(s *Settings) { s.NICs[0].Running = false })
	toStopped := segment(port(db, 40002), node(8443), syn)
	r.requireError(r.hairpin(db, db, toStopped), gatewayIP, uint16(portUnreachable), 0, toStopped)
}

// hostWithSocket is a node with one connection.
type hostWithSocket struct {
	nettest.Sink
	local, remote netip.AddrPort
}

func (h *hostWithSocket) HasSocket(protocol uint8, local, remote netip.AddrPort) bool {
	return protocol == tcp && local == h.local && remote == h.remote
}

func TestTheNodesSocketsComeBeforeForwards(t *testing.T) {
	r, host := newRig(t), &hostWithSocket{local: node(993), remote: at("198.51.100.7:2049")}
	r.setForwards(Forward{Protocol: tcp, Port: 993, VM: "web", To: 993})
	for _, packet := range [][]byte{segment(host.remote, host.local, ack), segment(server, host.local, syn)} {
		r.out.Input([]ether.Frame{nettest.Frame(nettest.Ethernet(nodeMAC, routerMAC, 0x0800, packet))}, host)
	}
	require.Len(t, host.Take(), 1)
	require.Equal(t, server, sourceOf(r.toGuest(web)))
}

func TestHalfOpenConnectionsCostNobodyAConnection(t *testing.T) {
	r := newRig(t)
	r.setForwards(Forward{Protocol: tcp, Port: 8443, VM: "web", To: 443})
	waiting := sourceOf(r.send(db, segment(port(db, 30000), server, syn)))
	for n := range uint32(2 * MaxConnections) {
		target := netip.AddrPortFrom(netip.AddrFrom4([4]byte(be.AppendUint32(nil, 10<<24|n+1))), 40000)
		if n%2 == 0 {
			require.NotNil(t, r.receive(web, segment(target, node(8443), syn)), "a flood from outside")
		} else {
			require.NotNil(t, r.send(web, segment(port(web, 40000), target, syn)), "a scan")
		}
	}
	require.NotNil(t, r.receive(db, segment(server, waiting, syn|ack)), "another VM's handshake outlasts both")
	for p := range uint16(3000) {
		r.connect(db, port(db, 32768+p), server)
	}
}
