package networks

import (
	"strings"

	v1 "ringo/api/v1"
	vswitch "ringo/network/switch"
	"ringo/node/network"
)

// Describe returns a network with its ports and uplinks.
func Describe(n *network.Network) v1.Network {
	x := v1.Network{Name: n.Name, MTU: n.MTU, Uplinks: append([]string{}, n.Carrier().Uplinks...), Outside: Traffic(n.UplinkStats()), Ports: []v1.Port{}}
	x.Bond, x.NAT = describeBond(n.Bond()), describeNAT(n)
	x.FormerNames = n.Definition().FormerNames
	own := &n.Definition().Own
	x.VLAN, x.GuestVLAN = own.VLAN, n.GuestVLAN()
	if n.Carrier() != n {
		x.On = n.Carrier().Name
	}
	for _, r := range n.Roles() {
		x.Roles = append(x.Roles, string(r))
	}
	for _, r := range own.Routes {
		x.Routes = append(x.Routes, r.String())
	}
	for _, a := range own.AllowedSources {
		x.AllowedSources = append(x.AllowedSources, a.String())
	}
	for _, a := range n.Addresses() {
		x.Addresses = append(x.Addresses, a.String())
	}
	if s := n.Stack(); s != nil {
		_, routes := s.Routing()
		for _, r := range routes {
			if r.To.Bits() == 0 && r.Via.IsValid() {
				x.Gateways = append(x.Gateways, r.Via.String())
			}
		}
		for _, a := range s.DNS() {
			x.DNS = append(x.DNS, a.String())
		}
	}
	for _, p := range n.Ports() {
		x.Ports = append(x.Ports, v1.Port{Name: p.Name(), Up: p.Up(), Traffic: Traffic(p.Stats())})
	}
	return x
}

// Traffic converts the counters of a port.
func Traffic(s vswitch.Stats) v1.Traffic {
	return v1.Traffic{
		Sent: s.Sent.Frames, BytesSent: s.Sent.Bytes, Received: s.Received.Frames, BytesReceived: s.Received.Bytes,
		Dropped: s.Sent.Dropped() + s.Received.Dropped(), Drops: drops(&s),
	}
}

func drops(s *vswitch.Stats) v1.Drops {
	n := func(why vswitch.Drop) uint64 { return s.Sent.Drops[why] + s.Received.Drops[why] }
	return v1.Drops{
		Malformed: n(vswitch.Malformed), TooLarge: n(vswitch.TooLarge), VLAN: n(vswitch.WrongVLAN), MAC: n(vswitch.SpoofedMAC),
		MACInUse: n(vswitch.TakenMAC), MACLimit: n(vswitch.TooManyMACs), IP: n(vswitch.SpoofedAddress), Rate: n(vswitch.OverRate),
		LinkLocal: n(vswitch.Reserved), Unreachable: n(vswitch.Unreachable), StandbyUplink: n(vswitch.Inactive), NoBuffer: n(vswitch.NoRoom),
		NoReceiver: n(vswitch.NoReceiver), Disconnected: n(vswitch.Disconnected), Firewall: n(vswitch.Filtered),
	}
}

// describeBond describes a network's bond, or returns nil if it has no uplinks.
func describeBond(b network.Bond) *v1.Bond {
	if len(b.Members) == 0 {
		return nil
	}
	x := &v1.Bond{Mode: string(b.Mode), LACPRate: string(b.Rate), Hash: string(b.Hash), Fallback: b.Fallback}
	for _, m := range b.Members {
		y := v1.BondMember{NIC: m.NIC, State: string(m.State), Traffic: Traffic(vswitch.Stats{Sent: m.Stats.Received, Received: m.Stats.Sent})}
		if p := m.Partner; p != nil {
			y.Partner = &v1.LACPPartner{System: p.System.String(), Key: int(p.Key), Port: int(p.Port), Flags: strings.Fields(p.Flags.String())}
		}
		x.Members = append(x.Members, y)
	}
	return x
}
