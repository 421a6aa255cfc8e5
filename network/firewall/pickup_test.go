package firewall

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func denyPeer(f flow) []Rule {
	return []Rule{{AnyService: true, Peers: []netip.Prefix{netip.PrefixFrom(f[in].Addr(), f[in].Addr().BitLen())}}}
}

var everything = []Rule{{Allow: true, AnyService: true, AnyPeer: true}}

func TestRulesCutASessionThatIsOlderThanTheFilter(t *testing.T) {
	families(t, func(t *testing.T, between func(guest, peer uint16) flow) {
		ssh, database, odd := between(22, 40000), between(5432, 50000), between(40000, 50000)
		n := newNIC(t, allow(tcp, 443), nil)
		n.drop(ssh.tcp(out, ack), ssh.tcp(in, ack), database.tcp(out, ack), database.tcp(in, ack))

		n = newNIC(t, append(denyPeer(odd), everything...), nil)
		n.drop(odd.tcp(out, ack), odd.tcp(in, ack))
		vpn := between(1194, 40000)
		n.drop(vpn.udp(out), vpn.udp(in))

		upload := between(40000, 443)
		n = newNIC(t, nil, nothing)
		n.drop(upload.tcp(in, ack), upload.tcp(out, ack))
	})
}

func TestALaterDenyCutsASessionThatWasPickedUp(t *testing.T) {
	n, ssh := newNIC(t, allow(tcp, 22), nil), flowOf("10.0.0.2:22", "10.1.0.7:40000")
	n.pass(ssh.tcp(out, ack), ssh.tcp(in, ack))
	moved := newNIC(t, allow(tcp, 443), nil)
	_, err := moved.Import(n.Export())
	require.NoError(t, err)
	n.SetPolicy(policyOf(allow(tcp, 443), nil))
	for _, n := range []*nic{n, moved} {
		n.drop(ssh.tcp(in, ack), ssh.tcp(out, ack))
	}
}

func TestAGuestsOwnSessionsOutlastItsFirstRules(t *testing.T) {
	n := newNIC(t, nothing, nil)
	for _, f := range []flow{
		flowOf("10.0.0.2:40000", "10.1.0.7:443"),
		flowOf("10.0.0.2:40000", "10.1.0.7:50051"),
		flowOf("10.0.0.2:800", "10.1.0.7:2049"),
	} {
		n.pass(f.tcp(out, ack), f.tcp(in, ack))
	}
	media := flowOf("10.0.0.2:10002", "10.1.0.7:40000")
	n.pass(media.udp(out), media.udp(in))
}

func TestALowPortGetsNoGuestPastItsOutboundRules(t *testing.T) {
	newNIC(t, allow(tcp, 22), nothing).drop(flowOf("10.0.0.2:22", "10.1.0.7:40000").tcp(out, ack))
}

func TestOnlyANewFilterSuspectsDatagrams(t *testing.T) {
	f := flowOf("10.0.0.2:5060", "10.1.0.7:5070")
	old, ofNewGuest := newNIC(t, denyPeer(f), nil), newNIC(t, denyPeer(f), nil)
	old.now += pickUpTime
	ofNewGuest.KnowsAllSessions()
	old.pass(f.udp(out), f.udp(in))
	ofNewGuest.pass(f.udp(out), f.udp(in))
}
