package firewall

import (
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

func (f flow) datagram(d conntrack.Direction, payload []byte) sent {
	return f.ip(d, udp, slices.Concat(be.AppendUint16(f.ports(d), uint16(8+len(payload))), []byte{1, 1}, payload))
}

// dhcp is a request or a reply of RFC 2131, with a server identifier unless that is empty.
func (f flow) dhcp(d conntrack.Direction, transaction uint32, server string) sent {
	message := be.AppendUint32([]byte{1 + byte(d), 1, 6, 0}, transaction)
	message = append(message, make([]byte, 236-len(message))...)
	message = append(message, 99, 130, 83, 99, 53, 1, 5, 0)
	if server != "" {
		message = append(append(message, 54, 4), netip.MustParseAddr(server).AsSlice()...)
	}
	return f.datagram(d, append(message, 255))
}

func TestADHCPClientReachesOnlyItsServer(t *testing.T) {
	n := newNIC(t, nothing, nothing)
	everybody, relay := flowOf("0.0.0.0:68", "255.255.255.255:67"), flowOf("10.0.0.2:68", "10.0.0.1:67")
	server, stranger := flowOf("10.0.0.2:68", "10.9.0.5:67"), flowOf("10.0.0.2:68", "10.200.0.7:67")
	n.drop(server.dhcp(out, 7, ""), relay.dhcp(in, 7, "10.9.0.5"))

	n.pass(everybody.dhcp(out, 7, ""), relay.dhcp(in, 7, "10.9.0.5"))
	n.now += time.Hour
	n.pass(server.dhcp(out, 8, ""), server.dhcp(in, 8, "10.9.0.5"))
	n.pass(flowOf("255.255.255.255:68", "10.0.0.1:67").dhcp(in, 9, ""))
	n.drop(stranger.dhcp(out, 8, ""), stranger.dhcp(in, 99, ""))
	n.drop(server.udp(out), server.udp(in), everybody.datagram(out, make([]byte, 300)))

	passed := 0
	for range 1000 {
		if n.passes(server.dhcp(out, 8, "")) {
			passed++
		}
	}
	require.Less(t, passed, unicastsPerMinute)
}

func TestADHCPv6ClientStaysOnItsLink(t *testing.T) {
	n, solicit, reply := newNIC(t, nothing, nothing), []byte{1, 0, 0, 7}, []byte{7, 0, 0, 7}
	agents, server := flowOf("[fe80::2]:546", "[ff02::1:2]:547"), flowOf("[fe80::2]:546", "[fe80::1]:547")
	distant := flowOf("[fd00::2]:546", "[fd01::7]:547")
	n.pass(agents.datagram(out, solicit), server.datagram(in, reply))
	n.drop(distant.datagram(out, solicit), distant.datagram(in, reply), agents.udp(out), server.datagram(in, solicit))
}

// passesToGroup sends an IPv4 packet to a multicast group.
func (n *nic) passesToGroup(d conntrack.Direction, group string, protocol, hops byte, payload []byte) bool {
	to := netip.MustParseAddr(group)
	ip := nettest.IP(netip.MustParseAddr("10.0.0.9"), to, 0, protocol, nil, payload)
	ip[8] = hops
	return n.passesFrame(d, nettest.Ethernet(ether.MAC{1, 0, 0x5E, 0, 0, to.As4()[3]}, ether.MAC{2, 2}, packet.TypeIPv4, ip))
}

func TestAGuestStaysInItsMulticastGroups(t *testing.T) {
	n := newNIC(t, nothing, nothing)
	igmp := func(d conntrack.Direction, group string, kind, hops byte) bool {
		return n.passesToGroup(d, group, protocolIGMP, hops, []byte{kind, 7: 0})
	}
	require.True(t, igmp(in, "224.0.0.1", 0x11, 1), "a query")
	for _, report := range []byte{0x12, 0x16, 0x17, 0x22} {
		require.True(t, igmp(out, "239.1.1.1", report, 1))
	}
	require.False(t, igmp(out, "224.0.0.1", 0x11, 1), "a guest is no querier")
	require.False(t, igmp(out, "239.1.1.1", 0x16, 9), "it would be routed")
	require.False(t, igmp(out, "10.200.0.7", 0x16, 1))
}

func TestTheLogHasOneMulticastOfEachProtocol(t *testing.T) {
	const vrrp, ospf = 112, 89
	n, p := newNIC(t, nil, nil), policyOf(nothing, nil)
	p.Log = true
	n.SetPolicy(p)
	logged := func() (protocols []uint8) {
		for range 20 {
			require.False(t, n.passesToGroup(in, "224.0.0.18", vrrp, 255, make([]byte, 20)))
			require.False(t, n.passesToGroup(in, "224.0.0.5", ospf, 1, make([]byte, 20)))
		}
		first, more := n.Dropped()
		require.Zero(t, more)
		for _, d := range first {
			protocols = append(protocols, d.Protocol)
		}
		return protocols
	}
	require.Equal(t, []uint8{vrrp, ospf}, logged())
	require.Empty(t, logged())
	n.now += time.Hour
	require.Len(t, logged(), 2)
}
