package facts

import (
	"fmt"
	"strings"

	"ringo/api/v1"
)

// Network describes a network with the members of its bond.
func (w Writer) Network(n *v1.Network) {
	w.row("name", n.Name)
	w.row("mtu", fmt.Sprint(n.MTU))
	w.row("addresses", strings.Join(n.Addresses, ", "))
	w.row("ports", fmt.Sprint(len(n.Ports)))
	b := n.Bond
	if b == nil { // none, or an older node
		w.row("uplinks", strings.Join(n.Uplinks, ", "))
		return
	}
	if w.row("bond", b.Mode); b.Fallback {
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
		w.row("  traffic", fmt.Sprintf("%s sent, %s received, %d frames dropped", w.Size(t.BytesSent), w.Size(t.BytesReceived), t.Dropped))
	}
}
