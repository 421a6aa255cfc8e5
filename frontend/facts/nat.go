package facts

import (
	"cmp"
	"fmt"
	"strings"

	"ringo/api/v1"
)

// nat describes a network's NAT with its leases and forwards. n may be nil. ofCluster says that it has the leases
// and the forwards' targets of all members.
func (w Writer) nat(n *v1.NAT, ofCluster bool) {
	if n == nil {
		return
	}
	w.row("nat", n.Subnet+", gateway "+n.Gateway)
	if n.Via == "" {
		w.row("nat-via", "none: guests have no way out")
	} else {
		w.row("nat-via", n.Via+", as "+cmp.Or(strings.Join(n.Addresses, ", "), "no address yet"))
	}
	w.row("domain", n.Domain)
	w.row("dns", fmt.Sprintf("forwards to %s; %d queries, %d failed, %d dropped",
		cmp.Or(strings.Join(n.DNS.Servers, ", "), "no server"), n.DNS.Queries, n.DNS.Failed, n.DNS.Dropped))
	w.row("connections", fmt.Sprint(n.Connections, " of ", n.MaxConnections))
	var drops []string
	for reason, count := range n.Drops.All() {
		drops = append(drops, fmt.Sprint(count, " ", reason))
	}
	w.row("dropped", strings.Join(drops, ", "))
	on := func(node string) string {
		if !ofCluster {
			return ""
		}
		return " on " + node
	}
	for _, l := range n.Leases {
		w.row("lease "+cmp.Or(l.Address, "none"), fmt.Sprintf("%s (%s), %s, %s%s", cmp.Or(l.VM, "an extra MAC address"), l.MAC, l.Origin, l.State, on(l.Node)))
	}
	for _, f := range n.Forwards {
		switch {
		case f.Target != "":
			w.row("forward", fmt.Sprintf("%s: to %s%s, %d connections so far", f.Forward, f.Target, on(f.Node), f.Accepted))
		case ofCluster:
			w.row("forward", f.Forward+": the network has no such VM on any node that answers")
		default:
			w.row("forward", f.Forward+": the network has no such VM on this node")
		}
	}
}
