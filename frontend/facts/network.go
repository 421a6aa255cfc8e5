package facts

import (
	"fmt"
	"strings"

	"ringo/api/v1"
)

// Network describes a network with the members of its bond.
func (w Writer) Network(n *v1.Network) {
	w.row("name", n.Name)
	w.row("former-names", strings.Join(n.FormerNames, ", "))
	if n.Cluster {
		w.row("node", "all; the addresses, uplinks and counters are "+n.Node+"'s")
	} else {
		w.row("node", n.Node)
	}
	w.row("on", n.On)
	w.row("vlan", VLANOf(n))
	w.row("mtu", fmt.Sprint(n.MTU))
	if roles := strings.Join(n.Roles, ", "); len(n.Addresses) > 0 || roles != "guests" {
		w.row("roles", roles)
	}
	w.row("addresses", strings.Join(n.Addresses, ", "))
	w.row("gateway", strings.Join(n.Gateways, ", "))
	w.row("dns", strings.Join(n.DNS, ", "))
	w.row("routes", strings.Join(n.Routes, ", "))
	w.row("allowed-sources", strings.Join(n.AllowedSources, ", "))
	w.nat(n.NAT, n.Cluster)
	w.row("ports", fmt.Sprint(len(n.Ports)))
	for _, p := range n.Ports {
		if t := p.Traffic; t.Dropped > 0 {
			w.row("  "+p.Name, fmt.Sprintf("%d frames dropped%s", t.Dropped, reasons(t.Drops)))
		}
	}
	b := n.Bond
	if b == nil { // none, or an older node
		w.row("uplinks", strings.Join(n.Uplinks, ", "))
		return
	}
	w.row("bond", b.Mode)
	if b.Fallback {
		w.row("remark", "no LACP partner answers: it works as active-backup")
	}
	w.row("lacp-rate", b.LACPRate)
	w.row("bond-hash", b.Hash)
	for _, m := range b.Members {
		w.row("uplink "+m.NIC, m.State)
		if p := m.Partner; p != nil {
			w.row("  partner", fmt.Sprintf("%s, key %d, port %d: %s", p.System, p.Key, p.Port, strings.Join(p.Flags, " ")))
		}
		t := m.Traffic
		w.row("  traffic", fmt.Sprintf("%s sent, %s received, %d frames dropped%s", w.Size(t.BytesSent), w.Size(t.BytesReceived), t.Dropped, reasons(t.Drops)))
	}
}

// VLANOf describes a network's VLAN; "" if it is untagged.
func VLANOf(n *v1.Network) string {
	switch {
	case n.VLAN == 0:
		return ""
	case n.VLAN != n.GuestVLAN:
		return fmt.Sprint(n.VLAN, " (node only)")
	}
	return fmt.Sprint(n.VLAN)
}

// reasons returns what follows a number of dropped frames; nothing for an older node.
func reasons(d v1.Drops) string {
	var parts []string
	for reason, n := range d.All() {
		parts = append(parts, fmt.Sprint(n, " ", reason))
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}
