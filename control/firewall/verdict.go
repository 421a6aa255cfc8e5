package firewall

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/limits"
	"ringo/network/conntrack"
	"ringo/network/packet"
)

const (
	// ephemeralPort is the source port of the simulated connection.
	ephemeralPort = 49152
	protocolICMP  = 1
)

// Test reports whether the firewall of a VM's NIC would allow the first packet of a connection, and which rule
// decides. It sends nothing.
func (m *Manager) Test(vm string, p v1.FirewallProbe) (v1.FirewallVerdict, error) {
	d := m.Node.VMs.Stored(vm)
	if d == nil {
		_, err := m.Node.VMs.Find(vm)
		return v1.FirewallVerdict{}, cmp.Or(err, error(errcode.Conflict.New("this node cannot read the definition of "+vm, "")))
	}
	if p.NIC >= len(d.NICs) {
		return v1.FirewallVerdict{}, fault.Field("nic", "the VM %s has no NIC %d", vm, p.NIC)
	}
	k, direction, err := keyOf(p)
	if err != nil {
		return v1.FirewallVerdict{}, err
	}
	m.Tags.Refresh()
	verdict, groups := m.Node.Networks.Decide(d, p.NIC, &k, direction), m.Node.Networks.GroupsOf(d, p.NIC)
	x := v1.FirewallVerdict{Allowed: verdict.Allow}
	switch {
	case verdict.Chain != nil:
		x.Group, x.Rule = verdict.Chain.Name, verdict.Rule+1
		x.Reason = fmt.Sprintf("it meets %sbound rule %d of the group %s", p.Direction, x.Rule, x.Group)
	case !verdict.Allow:
		x.Reason = fmt.Sprintf("no %sbound rule of %s matches it", p.Direction, strings.Join(groups, ", "))
	case len(groups) == 0:
		x.Reason = "no firewall group applies to the NIC"
	default:
		x.Reason = fmt.Sprintf("there is no %sbound rule in %s", p.Direction, strings.Join(groups, ", "))
	}
	return x, nil
}

func keyOf(p v1.FirewallProbe) (k conntrack.Tuple, d conntrack.Direction, err error) {
	peer, err := netip.ParseAddr(p.Peer)
	if err != nil || peer.Zone() != "" {
		return k, d, fault.Field("peer", "found %s, expected one IP address", limits.Quote(p.Peer))
	}
	peer = peer.Unmap()
	service, err := bundle.ParseService(p.Service)
	if err != nil {
		return k, d, fault.Field("service", "%v", err)
	}
	var r bundle.ServiceRange
	if n := len(service.Ranges); n > 0 && peer.Is6() { // ping has a range for each IP version
		r = service.Ranges[n-1]
	} else if n > 0 {
		r = service.Ranges[0]
	}
	hasPorts := r.Protocol == packet.ProtocolTCP || r.Protocol == packet.ProtocolUDP || r.Protocol == protocolICMP || r.Protocol == packet.ProtocolICMPv6
	if len(service.Ranges) == 0 || hasPorts && r.First != r.Last {
		return k, d, fault.Field("service", "found %s, expected that of one packet, such as tcp/22, udp/53, ping or gre", service.Name)
	}
	k = conntrack.Tuple{Remote: conntrack.AddrOf(peer), Protocol: r.Protocol, IPv6: peer.Is6()}
	if hasPorts {
		k.LocalPort, k.RemotePort = ephemeralPort, r.First
	}
	if p.Direction == v1.FirewallIn {
		k.LocalPort, k.RemotePort, d = k.RemotePort, k.LocalPort, conntrack.In
	}
	return k, d, nil
}
