package firewall

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

func TestRepliesPassAndNothingElse(t *testing.T) {
	families(t, func(t *testing.T, between func(guest, peer uint16) flow) {
		n, web := newNIC(t, allow(tcp, 443), nothing), between(443, 40000)
		n.drop(web.tcp(out, syn|ack), web.tcp(out, ack), between(22, 40000).tcp(in, syn), web.udp(in), web.ping(in, 1))
		n.connect(web, in)
		n.pass(web.tcp(out, ack), web.unreachable(web.tcp(out, ack)))
		n.drop(web.tcp(out, syn), between(443, 40001).tcp(out, ack), web.unreachable(between(443, 40001).tcp(out, ack)))
		elsewhere := web
		elsewhere[in] = netip.AddrPortFrom(web[in].Addr().Next(), 0)
		n.drop(elsewhere.unreachable(web.tcp(in, ack))) // an error is only for the sender of what it quotes
		n.drop(web.tcp(in, 0), web.tcp(in, syn|fin), web.tcp(in, fin))
		require.EqualValues(t, 1, n.policy.Chains[in][0].Hits(0))
		n.vlan = 7
		n.drop(web.tcp(out, ack))
	})
}

func TestARequestIsNoReply(t *testing.T) {
	families(t, func(t *testing.T, between func(guest, peer uint16) flow) {
		n, f := newNIC(t, nothing, nil), between(22, 40000)
		for _, id := range []uint16{0, 8, 128, 999} {
			n.pass(f.ping(out, id), f.pong(in, id))
			n.drop(f.ping(in, id), f.pong(in, id+1))
		}
		n.connect(f, out)
		n.pass(f.tcp(out, fin|ack), f.tcp(in, fin|ack), f.tcp(out, ack))
		n.drop(f.tcp(in, syn))
	})
}

func TestTimeouts(t *testing.T) {
	f := flowOf("10.0.0.2:40000", "10.1.0.7:53")
	for name, c := range map[string]struct {
		packets []sent
		kept    time.Duration
		probe   sent
	}{
		"a query":     {[]sent{f.udp(out)}, 30 * time.Second, f.udp(in)},
		"a stream":    {[]sent{f.udp(out), f.udp(in), f.udp(out)}, 5 * time.Minute, f.udp(in)},
		"a SYN":       {[]sent{f.tcp(out, syn)}, 2 * time.Minute, f.tcp(in, syn|ack)},
		"established": {[]sent{f.tcp(out, syn), f.tcp(in, syn|ack), f.tcp(out, ack)}, 5 * 24 * time.Hour, f.tcp(in, ack)},
		"picked up":   {[]sent{f.tcp(out, ack), f.tcp(in, ack)}, 5 * 24 * time.Hour, f.tcp(in, ack)},
		"closed":      {[]sent{f.tcp(out, ack), f.tcp(in, ack), f.tcp(in, fin|ack), f.tcp(out, fin|ack)}, 2 * time.Minute, f.tcp(in, ack)},
		"reset":       {[]sent{f.tcp(out, ack), f.tcp(in, ack), f.tcp(in, rst)}, 10 * time.Second, f.tcp(in, rst)},
		"a blind reset": {
			[]sent{f.tcp(out, ack), f.tcp(in, ack), f.ip(in, tcp, f.tcpHeader(in, rst, 1<<30, 0))}, 5 * 24 * time.Hour, f.tcp(in, ack),
		},
	} {
		for _, late := range []time.Duration{0, time.Second} {
			n := newNIC(t, nothing, nil)
			for _, s := range c.packets {
				n.now += time.Second
				n.pass(s)
			}
			n.now += c.kept + late
			require.Equal(t, late == 0, n.passes(c.probe), name)
		}
	}
}

func TestAChangeOfRulesCutsConnections(t *testing.T) {
	n, ssh, web := newNIC(t, append(allow(tcp, 22), allow(tcp, 443)...), nil), flowOf("10.0.0.2:22", "10.1.0.7:40000"), flowOf("10.0.0.2:443", "10.1.0.7:40000")
	n.connect(ssh, in)
	n.connect(web, in)
	n.SetPolicy(policyOf(allow(tcp, 443), nil))
	n.pass(web.tcp(out, ack), web.tcp(in, ack))
	for range 10 { // the guest's retransmissions do not make it an outbound connection
		n.now += 2 * time.Minute
		n.drop(ssh.tcp(out, ack), ssh.tcp(in, ack))
	}
	n.SetPolicy(policyOf(allow(tcp, 22), nothing))
	n.pass(ssh.tcp(out, ack), ssh.tcp(in, ack))
}

func TestWhatAHostNeedsPasses(t *testing.T) {
	n, f := newNIC(t, nothing, nothing), flowOf("[fe80::2]:546", "[fe80::1]:547")
	limited := func(s sent, hops byte) sent {
		s.ip[7] = hops
		return s
	}
	discovery := func(d conntrack.Direction, kind, hops byte) sent {
		return limited(f.icmp(d, 0, kind, 0, make([]byte, 16)), hops)
	}
	n.pass(discovery(out, 135, 255), discovery(in, 136, 255), discovery(out, 133, 255), discovery(in, 134, 255), discovery(out, 143, 1))
	n.drop(discovery(in, 135, 64), discovery(out, 134, 255), discovery(in, 137, 255), flowOf("[fe80::2]:547", "[fe80::1]:546").udp(out))
	n.drop(flowOf("10.0.0.2:67", "10.0.0.1:68").udp(out), flowOf("10.0.0.2:53", "10.0.0.1:67").udp(in))
	for kind, want := range map[uint16]bool{packet.TypeARP: true, 0x88B5: false, 46: false} { // the last is 802.3, whose SNAP can carry IP
		require.Equal(t, want, n.passesFrame(in, nettest.Ethernet(ether.Broadcast, ether.MAC{2}, kind, make([]byte, 46))))
	}
}

func TestFragmentsGetNoFurther(t *testing.T) {
	families(t, func(t *testing.T, between func(guest, peer uint16) flow) {
		n, web, ssh := newNIC(t, allow(tcp, 443), nil), between(443, 40000), between(22, 40000)
		first := func(f flow) []byte { return append(f.tcpHeader(in, syn, 1000, 0), 0, 0, 0, 0) }
		rest := make([]byte, 16)
		n.drop(web.fragment(in, tcp, 1, 24, rest), ssh.fragment(in, tcp, 1, 0, first(ssh)), ssh.fragment(in, tcp, 1, 24, rest))
		n.pass(web.fragment(in, tcp, 2, 0, first(web)), web.fragment(in, tcp, 2, 24, rest))
		n.drop(web.fragment(in, tcp, 2, 8, rest), web.fragment(in, tcp, 2, 16, rest), ssh.fragment(in, tcp, 2, 0, first(ssh)), web.fragment(in, tcp, 3, 24, rest))

		tiny := web.fragment(in, tcp, 4, 0, first(web)[:8])
		tiny.ip = append(tiny.ip, first(web)[8:]...) // the padding looks like the rest of the header
		n.drop(tiny)
		n.now += 6 * time.Second
		n.drop(web.fragment(in, tcp, 2, 24, rest))
	})
}

func TestOptionsHideNothing(t *testing.T) {
	with := func(f flow, first byte, options []byte) sent {
		return sent{in, nettest.IP(f[in].Addr(), f[out].Addr(), first, tcp, options, f.tcpHeader(in, syn, 1000, 0))}
	}
	n := newNIC(t, append([]Rule{{AnyPeer: true, Services: []Service{{tcp, 22, 22}}}}, Rule{Allow: true, AnyPeer: true, AnyService: true}), nil)
	for port, want := range map[string]bool{"22": false, "443": true} {
		v4, v6 := flowOf("10.0.0.2:"+port, "10.1.0.7:40000"), flowOf("[fd00::2]:"+port, "[fd01::7]:40000")
		require.Equal(t, want, n.passes(with(v4, 0, []byte{1, 148, 3, 0})))
		require.Equal(t, want, n.passes(with(v6, 0, []byte{60, 0, 1, 4, 0, 0, 0, 0, tcp, 0, 1, 4, 0, 0, 0, 0})))
		require.Equal(t, want, n.passes(with(v6, 51, []byte{tcp, 2, 15: 0})))
		n.drop(with(v4, 0, []byte{131, 7, 4, 10, 9, 9, 9, 0}), with(v6, 43, []byte{tcp, 2, 0, 1, 23: 0}), with(v6, 60, []byte{tcp, 20, 167: 0}))
	}
}

// The segments of a large frame get their lengths from the frame, whatever its IP header says.
func TestSegmentationOffload(t *testing.T) {
	for port, want := range map[string]bool{"22": false, "443": true} {
		f := flowOf("10.0.0.2:40000", "10.1.0.7:"+port)
		s := f.ip(out, tcp, append(f.tcpHeader(out, ack, 1, 1), make([]byte, 4000)...))
		s.ip[2], s.ip[3] = 0, 0
		frame := nettest.Frame(s.frame(), 100)
		frame.Offload = ether.Offload{Checksum: true, CsumStart: 34, CsumOffset: 16, Segment: ether.TCP4, SegmentSize: 1000}
		var p packet.Packet
		require.NoError(t, p.Open(&frame))
		require.Equal(t, want, newNIC(t, nil, allow(tcp, 443)).Passes(&p, false, 0))
	}
}

func TestAFloodCostsOthersNoConnection(t *testing.T) {
	from := fromClient
	n, old := newNIC(t, allow(tcp, 443), nothing), from(1, 40000)
	n.connect(old, in)
	other := uint32(3)
	for share := func(host uint32) conntrack.Share { return n.table.ShareOf(conntrack.Addr{Lo: uint64(11<<24 | host)}) }; share(other) == share(2); {
		other++
	}
	for port := range uint16(2000) { // from one address, with whole handshakes
		if f := from(2, port); n.passes(f.tcp(in, syn)) {
			n.pass(f.tcp(out, syn|ack), f.tcp(in, ack))
		}
	}
	require.Equal(t, 192, n.Stats().Connections)
	require.NotZero(t, n.Stats().Drops[TableFull])
	for host := range uint32(2000) { // from forged addresses
		n.passes(from(1000+host, 1).tcp(in, syn))
	}
	require.Equal(t, 256, n.Stats().Connections)
	n.connect(from(other, 40000), in)
	n.pass(old.tcp(out, ack))
}

// A load balancer's short connections do not wait for the timeouts of earlier ones.
func TestEndedConnectionsMakeRoom(t *testing.T) {
	n := newNIC(t, allow(tcp, 443), nothing)
	for port := range uint16(2000) {
		f := flow{out: netip.MustParseAddrPort("10.0.0.2:443"), in: netip.AddrPortFrom(netip.MustParseAddr("10.1.0.7"), port)}
		n.connect(f, in)
		n.pass(f.tcp(in, fin|ack), f.tcp(out, fin|ack))
	}
	n.now = 3 * time.Minute
	require.Zero(t, n.Stats().Connections)
}

func TestConnectionsMove(t *testing.T) {
	families(t, func(t *testing.T, between func(guest, peer uint16) flow) {
		rules := append(allow(tcp, 443), allow(udp, 53)...)
		source, web, dns := newNIC(t, rules, nothing), between(443, 40000), between(53, 40000)
		source.now = time.Hour
		source.connect(web, in)
		source.pass(dns.udp(in))
		source.now += 20 * time.Second
		records := source.Export()
		move := func(inbound []Rule) *nic {
			n := newNIC(t, inbound, nothing)
			lost, err := n.Import(records)
			require.NoError(t, err)
			require.Zero(t, lost)
			return n
		}
		move(rules).pass(web.tcp(out, ack), dns.udp(out))
		move(allow(udp, 53)).drop(web.tcp(out, ack))
		late := move(rules)
		late.now = 11 * time.Second
		late.drop(dns.udp(out))
		_, err := late.Import(records[1:])
		require.Error(t, err)
	})
}

func TestTheLogIsBounded(t *testing.T) {
	n, f := newNIC(t, nothing, nil), flowOf("10.0.0.2:22", "10.1.0.7:40000")
	n.drop(f.tcp(in, syn))
	p := policyOf(nothing, nil)
	p.Log = true
	n.SetPolicy(p)
	require.False(t, n.passesFrame(in, nettest.Ethernet(ether.Broadcast, ether.MAC{2}, 0x88B5, make([]byte, 46))))
	for range 100 {
		n.drop(f.tcp(in, syn))
	}
	first, more := n.Dropped()
	require.Equal(t, []int{8, 92, 22}, []int{len(first), more, int(first[0].LocalPort)})
	first, more = n.Dropped()
	require.Zero(t, len(first)+more)
}

func TestNoAllocation(t *testing.T) {
	n, f := newNIC(t, allow(tcp, 443), nil), flowOf("10.0.0.2:443", "10.1.0.7:40000")
	var p packet.Packet
	frame, port := nettest.Frame(f.tcp(in, syn).frame()), uint16(0)
	require.Zero(t, testing.AllocsPerRun(1, func() {
		for range 1000 { // new, repeated, and beyond the table
			port++
			be.PutUint16(frame.Pieces[0][34:], port/2)
			_ = p.Open(&frame)
			n.now += time.Second
			n.Passes(&p, true, 0)
		}
	}))
}

// A forged address does not see the SYN-ACK, and the guest ignores an ACK with a wrong checksum.
func TestBlindHandshakesFillNoTable(t *testing.T) {
	for _, flags := range [][]byte{{syn}, {ack, syn}} {
		n := newNIC(t, allow(tcp, 443), nothing)
		from := func(host uint32) flow {
			return flow{out: netip.MustParseAddrPort("10.0.0.2:443"), in: netip.AddrPortFrom(netip.AddrFrom4([4]byte(be.AppendUint32(nil, 11<<24|host))), 1)}
		}
		for host := range uint32(1000) {
			f := from(host)
			for _, x := range flags {
				n.passes(f.tcp(in, x))
			}
			n.passes(f.ip(out, tcp, f.tcpHeader(out, syn|ack, 1<<30, 1001)))
			n.passes(f.tcp(in, ack))
			n.passes(f.tcp(in, ack))
		}
		n.now += 3 * time.Minute
		require.Zero(t, n.Stats().Connections)
	}
}

func TestAStreamThatTheServerDrives(t *testing.T) {
	n, f := newNIC(t, nothing, nil), flowOf("10.0.0.2:40000", "10.1.0.7:443")
	n.pass(f.udp(out), f.udp(in))
	for range 5 {
		n.now += time.Second
		n.pass(f.udp(in), f.udp(out))
	}
	n.now += time.Minute
	n.pass(f.udp(in))
}

// The records are ordered by their last packets, and not by when the table admitted them.
func TestAFullTableMovesWhole(t *testing.T) {
	source, destination := newNIC(t, allow(tcp, 443), nothing), newNIC(t, allow(tcp, 443), nothing)
	var all []flow
	for i := range uint16(220) {
		peer := netip.AddrFrom4([4]byte{11, 0, 0, byte(max(i, 179))}) // a load balancer has the first ones
		if f := (flow{out: netip.MustParseAddrPort("10.0.0.2:443"), in: netip.AddrPortFrom(peer, i)}); source.passes(f.tcp(in, syn)) {
			source.connect(f, in)
			all = append(all, f)
		}
	}
	source.now += time.Second
	for _, f := range all[:180] {
		source.pass(f.tcp(in, ack))
	}
	lost, err := destination.Import(source.Export())
	require.NoError(t, err)
	require.Zero(t, lost)
}

func fromClient(host uint32, port uint16) flow {
	client := netip.AddrFrom4([4]byte(be.AppendUint32(nil, 11<<24|host)))
	return flow{out: netip.MustParseAddrPort("10.0.0.2:443"), in: netip.AddrPortFrom(client, port)}
}

func TestAFloodEvictsItsOwnKind(t *testing.T) {
	query, client := flowOf("10.0.0.2:40000", "10.0.0.53:53"), fromClient(1, 40000)
	n := newNIC(t, allow(tcp, 443), nil)
	n.pass(query.udp(out))
	for host := range uint32(2000) {
		n.pass(fromClient(1000+host, 1).tcp(in, syn))
	}
	n.pass(query.udp(in))

	n = newNIC(t, append(allow(tcp, 443), allow(udp, 443)...), nothing)
	n.pass(client.tcp(in, syn))
	for host := range uint32(2000) {
		n.pass(fromClient(1000+host, 1).udp(in))
	}
	n.pass(client.tcp(out, syn|ack))
}

func TestHandshakesThatCompleteLateExceedNoShare(t *testing.T) {
	n := newNIC(t, allow(tcp, 443), nothing)
	for port := range uint16(256) {
		n.pass(fromClient(2, port).tcp(in, syn), fromClient(2, port).tcp(out, syn|ack))
	}
	for port := range uint16(256) {
		n.pass(fromClient(2, port).tcp(in, ack))
	}
	other := uint32(3)
	for n.table.ShareOf(conntrack.Addr{Lo: uint64(11<<24 | other)}) == n.table.ShareOf(conntrack.Addr{Lo: 11<<24 | 2}) {
		other++
	}
	n.connect(fromClient(other, 40000), in)
}
