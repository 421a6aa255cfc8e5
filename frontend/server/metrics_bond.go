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
	e.metric("ringo_uplink_state", "gauge", "1 for the state of an uplink, with its bond's mode and its LACP partner.")
	each(func(n *v1.Network, m *v1.BondMember) {
		partner := ""
		if m.Partner != nil {
			partner = m.Partner.System
		}
		e.value("ringo_uplink_state", 1, "network", n.Name, "nic", m.NIC, "mode", n.Bond.Mode, "state", m.State, "partner", partner)
	})
	e.metric("ringo_uplink_bytes_total", "counter", "Bytes that an uplink has sent to the outside, and received from there.")
	each(func(n *v1.Network, m *v1.BondMember) {
		e.value("ringo_uplink_bytes_total", float64(m.Traffic.BytesSent), "network", n.Name, "nic", m.NIC, "way", "sent")
		e.value("ringo_uplink_bytes_total", float64(m.Traffic.BytesReceived), "network", n.Name, "nic", m.NIC, "way", "received")
	})
}
