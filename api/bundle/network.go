package bundle

import (
	"fmt"
	"slices"
	"strings"
)

// Network is a virtual switch that connects VMs to each other and to its
// uplinks. If On is set, it is a VLAN on another network's switch.
type Network struct {
	Name    string
	Uplinks []string // NICs of the machine, the preferred one first
	Bond    Bond
	On      string // the network whose switch and uplinks this one shares, in the VLAN Own.VLAN
	MTU     int
	Own     Own
	NAT     NAT
	Roles   []Role // what it is used for; none given: see Has

	FormerNames []string // its names before renames, the latest first
}

var networkKeys = slices.Concat([]key[Network]{
	// Unique in the bundle. Required.
	{"name", func(f field, n *Network) { n.Name = f.word(63) }},
	// Its names before renames, the latest first. A NIC that names one, as in an older snapshot or backup, is in this network.
	{"former-names", func(f field, n *Network) { n.FormerNames = f.names(MaxFormerNames) }},
	// NICs of the host, by name or MAC address. Several form a bond. With
	// `vlan`, repeating an earlier network's uplinks is the same as `on`.
	{"uplinks", func(f field, n *Network) {
		for _, e := range f.words(MaxUplinks) {
			n.Uplinks = append(n.Uplinks, e.uplink())
		}
	}},
	// The network whose uplinks this one shares; needs `vlan`.
	{"on", func(f field, n *Network) { n.On = f.word(63) }},
	// Largest packet. Default: 1500.
	{"mtu", func(f field, n *Network) { n.MTU = f.integer(MinMTU, MaxMTU) }},
}, bondKeys, ownKeys, natKeys)

// uplink reads the name or the MAC address of one of the machine's NICs.
func (f field) uplink() string {
	if strings.Contains(f.node.Value, ":") {
		return f.mac()
	}
	return f.word(63)
}

func (f field) networks(b *Bundle) []Network {
	return unique(f, MaxNetworks, networkKeys, Network{MTU: 1500}, []string{"name"}, func(n *Network) string { return n.Name },
		func(f field, n *Network, lines map[string]int) {
			if n.On == "" {
				f.checkBond(n, lines)
			} else {
				f.checkOn(b, *n, lines)
			}
			f.checkNAT(b, *n, lines)
			f.checkOwn(n, lines)
			f.checkFormerNames(b, *n, lines)
		})
}

// checkOn checks a network that shares the uplinks of another one.
func (f field) checkOn(b *Bundle, n Network, lines map[string]int) {
	f.require(lines, "a network on another one needs a VLAN of its own", "vlan")
	f.refuse(lines, "the network uses the uplinks of "+n.On+"; set it there", "uplinks", "bond", "lacp-rate", "bond-hash")
	f.d.later = append(f.d.later, func() {
		switch at := slices.IndexFunc(b.Networks, func(o Network) bool { return o.Name == n.On }); {
		case at < 0:
			f.badKey(lines, "on", "network %s is on %s, which networks does not define", n.Name, quote(n.On))
		case n.On == n.Name:
			f.badKey(lines, "on", "a network cannot be on itself; name the one with the uplinks")
		case b.Networks[at].NAT.Enabled():
			f.badKey(lines, "on", "%s has NAT, and no uplinks to share", n.On)
		case b.Networks[at].On != "":
			f.badKey(lines, "on", "%s is on %s itself; name that one", n.On, b.Networks[at].On)
		}
	})
}

// refusalOf returns the reason why a NIC cannot be on the network, or "" if it
// can.
func (n *Network) refusalOf(c *NIC) string {
	switch {
	case !n.Has(RoleGuests):
		return fmt.Sprintf("the network %s is not for VMs: its roles lack %s", n.Name, RoleGuests)
	case n.NAT.Enabled() && c.VLAN != 0:
		return fmt.Sprintf("the network %s has NAT, whose gateway is in no VLAN; remove the NIC's vlan", n.Name)
	case n.On != "" && (len(c.Trunk) > 0 || c.VLAN != 0 && c.VLAN != n.Own.VLAN):
		return fmt.Sprintf("the network %s is VLAN %d; remove the NIC's vlan and trunk, or use the network %s for other VLANs", n.Name, n.Own.VLAN, n.On)
	}
	return ""
}
