package firewall

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
)

var be = binary.BigEndian

const (
	in, out = conntrack.In, conntrack.Out

	syn, ack, fin, rst = conntrack.SYN, conntrack.ACK, conntrack.FIN, conntrack.RST
	tcp, udp           = packet.ProtocolTCP, packet.ProtocolUDP
)

// flow is the two ends of a conversation, by the direction in which each sends.
type flow [2]netip.AddrPort

func flowOf(guest, peer string) flow {
	return flow{out: netip.MustParseAddrPort(guest), in: netip.MustParseAddrPort(peer)}
}

// families runs a test with a flow between ports of the guest and of a peer, for IPv4 and IPv6.
func families(t *testing.T, test func(t *testing.T, between func(guest, peer uint16) flow)) {
	for name, a := range map[string][2]string{"IPv4": {"10.0.0.2", "10.1.0.7"}, "IPv6": {"fd00::2", "fd01::7"}} {
		t.Run(name, func(t *testing.T) {
			test(t, func(guest, peer uint16) flow {
				return flow{out: netip.AddrPortFrom(netip.MustParseAddr(a[0]), guest), in: netip.AddrPortFrom(netip.MustParseAddr(a[1]), peer)}
			})
		})
	}
}

func (f flow) is6() bool { return f[in].Addr().Is6() }

// sent is an IP packet on its way.
type sent struct {
	d  conntrack.Direction
	ip []byte
}

func (f flow) ip(d conntrack.Direction, protocol byte, payload []byte) sent {
	return sent{d, nettest.IP(f[d].Addr(), f[d^1].Addr(), 0, protocol, nil, payload)}
}

func (f flow) ports(d conntrack.Direction) []byte {
	return be.AppendUint16(be.AppendUint16(nil, f[d].Port()), f[d^1].Port())
}

func (f flow) tcpHeader(d conntrack.Direction, flags byte, seq, acked uint32) []byte {
	return append(be.AppendUint32(be.AppendUint32(f.ports(d), seq), acked), 5<<4, flags, 0xFF, 0xFF, 0, 0, 0, 0)
}

// tcp is a segment without data, of a connection whose ends have both begun at 1000.
func (f flow) tcp(d conntrack.Direction, flags byte) sent {
	seq := uint32(1001)
	if flags&syn != 0 {
		seq--
	}
	return f.ip(d, tcp, f.tcpHeader(d, flags, seq, 1001))
}

func (f flow) udp(d conntrack.Direction) sent { return f.ip(d, udp, append(f.ports(d), 0, 8, 1, 1)) }

// icmp has the first type for IPv4, and the second for IPv6.
func (f flow) icmp(d conntrack.Direction, type4, type6 byte, id uint16, body []byte) sent {
	protocol := byte(conntrack.ProtocolICMP)
	if f.is6() {
		protocol, type4 = packet.ProtocolICMPv6, type6
	}
	return f.ip(d, protocol, slices.Concat([]byte{type4, 0, 0, 0, byte(id >> 8), byte(id), 0, 1}, body))
}

func (f flow) ping(d conntrack.Direction, id uint16) sent { return f.icmp(d, 8, 128, id, nil) }
func (f flow) pong(d conntrack.Direction, id uint16) sent { return f.icmp(d, 0, 129, id, nil) }

// unreachable answers a packet with an error.
func (f flow) unreachable(about sent) sent { return f.icmp(about.d^1, 3, 1, 0, about.ip) }

// fragment is a part of a datagram with an ID.
func (f flow) fragment(d conntrack.Direction, protocol byte, id uint16, offset int, payload []byte) sent {
	if f.is6() {
		header := be.AppendUint32(be.AppendUint16([]byte{protocol, 0}, uint16(offset|1)), uint32(id))
		return sent{d, nettest.IP(f[d].Addr(), f[d^1].Addr(), 44, protocol, header, payload)}
	}
	s := f.ip(d, protocol, payload)
	be.PutUint16(s.ip[4:], id)
	be.PutUint16(s.ip[6:], uint16(0x2000|offset/8))
	return s
}

// frame is padded, as on a wire.
func (s sent) frame() []byte {
	kind := uint16(packet.TypeIPv4)
	if s.ip[0]>>4 == 6 {
		kind = packet.TypeIPv6
	}
	b := nettest.Ethernet(ether.MAC{2, 1}, ether.MAC{2, 2}, kind, s.ip)
	return append(b, make([]byte, max(0, 60-len(b)))...)
}

// nic is a filter with a clock.
type nic struct {
	*Filter
	t    testing.TB
	now  time.Duration
	vlan uint16
}

// policyOf has a chain for each list that is not nil.
func policyOf(inbound, outbound []Rule) (p Policy) {
	for d, rules := range [2][]Rule{in: inbound, out: outbound} {
		if rules != nil {
			p.Chains[d] = []*Chain{Compile("test", rules, nil)}
		}
	}
	return p
}

var nothing = []Rule{}

func allow(protocol uint8, port uint16) []Rule {
	return []Rule{{Allow: true, AnyPeer: true, Services: []Service{{protocol, port, port}}}}
}

func newNIC(t testing.TB, inbound, outbound []Rule) *nic {
	n := &nic{t: t}
	n.Filter = New(policyOf(inbound, outbound), 256, func() time.Duration { return n.now })
	return n
}

func (n *nic) passesFrame(d conntrack.Direction, frame []byte) bool {
	var p packet.Packet
	f := nettest.Frame(frame)
	require.NoError(n.t, p.Open(&f))
	return n.Passes(&p, d == in, n.vlan)
}

func (n *nic) passes(s sent) bool { return n.passesFrame(s.d, s.frame()) }

func (n *nic) pass(all ...sent) {
	n.t.Helper()
	for i, s := range all {
		require.True(n.t, n.passes(s), "packet %d is dropped", i)
	}
}

func (n *nic) drop(all ...sent) {
	n.t.Helper()
	for i, s := range all {
		require.False(n.t, n.passes(s), "packet %d passes", i)
	}
}

// connect passes a handshake that begins in a direction.
func (n *nic) connect(f flow, d conntrack.Direction) {
	n.t.Helper()
	n.pass(f.tcp(d, syn), f.tcp(d^1, syn|ack), f.tcp(d, ack))
}
