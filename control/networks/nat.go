package networks

import (
	"net/netip"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/network/nat"
	"ringo/node/network"
)

// describeNAT describes a network's NAT, or returns nil if it has none.
func describeNAT(n *network.Network) *v1.NAT {
	s, d := n.NAT(), &n.Definition().NAT
	if s == nil {
		return nil
	}
	x := &v1.NAT{
		Subnet: d.Subnet.String(), Gateway: d.Gateway().String(), Domain: n.Domain(), Via: s.Via, Addresses: textsOf(s.Addresses),
		Leases: []v1.NATLease{}, Forwards: []v1.NATForward{}, Connections: s.Connections, MaxConnections: nat.MaxConnections,
		DNS: v1.NATDNS{Servers: textsOf(s.Upstreams), Queries: s.DNS.Queries, Failed: s.DNS.Failed, Dropped: s.DNS.Dropped},
		Drops: v1.NATDrops{
			Spoofed: s.Drops[nat.Spoofed], Forbidden: s.Drops[nat.Forbidden], NoRoute: s.Drops[nat.NoRoute], Unresolved: s.Drops[nat.Unresolved],
			NoConnection: s.Drops[nat.NoConnection], TableFull: s.Drops[nat.TableFull], TooLarge: s.Drops[nat.TooLarge],
			TTL: s.Drops[nat.Expired], Rate: s.Drops[nat.OverRate], Invalid: s.Drops[nat.Invalid],
		},
	}
	for _, l := range s.Leases {
		x.Leases = append(x.Leases, describeLease(l))
	}
	for _, f := range s.Forwards {
		x.Forwards = append(x.Forwards, v1.NATForward{Forward: bundle.Forward(f.Forward).String(), Target: textOf(f.Target), Accepted: f.Accepted})
	}
	return x
}

func describeLease(l nat.Lease) v1.NATLease {
	x := v1.NATLease{Address: textOf(l.Address), VM: l.VM, MAC: l.MAC.String(), Origin: v1.LeaseDHCP, State: v1.LeaseUnused}
	if l.Reserved {
		x.Origin = v1.LeaseReserved
	} else if l.Static {
		x.Origin = v1.LeaseStatic
	}
	if !l.Running {
		x.State = v1.LeaseOff
	} else if l.InUse {
		x.State = v1.LeaseActive
	}
	return x
}

// textOf formats an address. It returns "" for the zero Addr.
func textOf(a netip.Addr) string {
	text, _ := a.MarshalText() // it never fails
	return string(text)
}

func textsOf(list []netip.Addr) (all []string) {
	for _, a := range list {
		all = append(all, a.String())
	}
	return all
}
