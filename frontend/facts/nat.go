package facts

import (
	"cmp"
	"fmt"
	"strings"

	"ringo/api/v1"
)

// nat describes a network's NAT with its leases and forwards. n may be nil.
func (w Writer) nat(n *v1.NAT) {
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
	for _, l := range n.Leases {
		w.row("lease "+cmp.Or(l.Address, "none"), fmt.Sprintf("%s (%s), %s, %s", cmp.Or(l.VM, "an extra MAC address"), l.MAC, l.Origin, l.State))
	}
	for _, f := range n.Forwards {
		if f.Target == "" {
			w.row("forward", f.Forward+": the network has no such VM on this node")
		} else {
			w.row("forward", fmt.Sprintf("%s: to %s, %d connections so far", f.Forward, f.Target, f.Accepted))
		}
	}
}
