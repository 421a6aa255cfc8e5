package server

import "ringo/api/v1"

// bondMetrics adds the uplinks of the networks.
func bondMetrics(e *exposition, all []v1.Network) {
	each := func(f func(n *v1.Network, m *v1.BondMember)) {
		for i := range all {
			if n := &all[i]; n.Bond != nil {
				for j := range n.Bond.Members {
					f(n, &n.Bond.Members[j])
				}
			}
		}
	}
	e.metric("ringo_uplink_state", "gauge", "Always 1. The labels give an uplink's state, its bond's mode and its LACP partner.", "network", "nic", "mode", "state", "partner")
	each(func(n *v1.Network, m *v1.BondMember) {
		partner := ""
		if m.Partner != nil {
			partner = m.Partner.System
		}
		e.value(1, n.Name, m.NIC, n.Bond.Mode, m.State, partner)
	})
	e.metric("ringo_uplink_bytes_total", "counter", "Bytes through one uplink. The way is sent or received.", "network", "nic", "way")
	each(func(n *v1.Network, m *v1.BondMember) {
		e.value(float64(m.Traffic.BytesSent), n.Name, m.NIC, "sent")
		e.value(float64(m.Traffic.BytesReceived), n.Name, m.NIC, "received")
	})
}
