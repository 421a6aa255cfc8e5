package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/api/v1"
	"ringo/control/networks"
)

// eachProbe calls f for each probe that has the purpose why.
func (r *report) eachProbe(why purpose, f func(*nodeInfo, *probe)) {
	for _, n := range r.checked() {
		for i := range n.probes {
			if p := &n.probes[i]; p.purpose == why {
				f(n, p)
			}
		}
	}
}

// eachResult calls f for each probe that has the purpose why and a result, and returns
// their number. Probes without a result are reported by the check members.
func (r *report) eachResult(why purpose, f func(*nodeInfo, *probe)) (count int) {
	r.eachProbe(why, func(n *nodeInfo, p *probe) {
		if p.result != nil {
			count++
			f(n, p)
		}
	})
	return count
}

// judgePing adds a finding for a ping that failed or lost packets. It returns true if the ping failed.
func (r *report) judgePing(n *nodeInfo, p *probe, where string) bool {
	x := p.result
	if x.Outcome != v1.PingOK {
		r.add(v1.CheckFailed, n.name, cmp.Or(x.Fix, "correct the address, or the network's DNS servers"), "%s on the network %s: %s", where, p.Network, x.Text)
	} else if x.Received < x.Sent {
		r.add(v1.CheckWarning, n.name, "look for a congested or faulty link", "%s on the network %s: %s", where, p.Network, x.Text)
	}
	return x.Outcome != v1.PingOK
}

func (r *report) paths() string {
	return counted("paths between nodes that carry the full MTU", r.eachResult(peerPath, func(n *nodeInfo, p *probe) {
		if r.judgePing(n, p, "to "+p.of) {
			r.broken[p.Network] = true
		}
	}))
}

// filtered reports whether a firewall may have dropped or rejected an echo.
func filtered(x *v1.PingResult) bool {
	return x.Outcome == v1.PingTimeout || x.Outcome == v1.PingUnreachable
}

// gateways checks the paths to gateways. A gateway that filters pings is not a fault.
func (r *report) gateways() string {
	return counted("paths to gateways that work", r.eachResult(gatewayPath, func(n *nodeInfo, p *probe) {
		if !filtered(p.result) || p.result.Gateway != "" {
			r.judgePing(n, p, "to the gateway")
		}
	}))
}

func (r *report) storage() string {
	for _, n := range r.checked() {
		for _, p := range n.facts.Portals {
			if p.Network == "" {
				r.add(v1.CheckFailed, n.name, "give a network an address and the role storage", "no network leads to the SAN %s", p.SAN)
			}
		}
	}
	type path struct {
		from *nodeInfo
		host string
	}
	open := map[path]bool{} // at least one portal on the host accepts connections
	count := r.eachResult(portalPort, func(n *nodeInfo, p *probe) {
		if !r.judgePing(n, p, "to the SAN "+p.of) {
			open[path{n, p.Host}] = true
		}
	})
	r.eachResult(portalMTU, func(n *nodeInfo, p *probe) {
		switch {
		case !open[path{n, p.Host}]: // already reported above
		case filtered(p.result):
			r.add(v1.CheckWarning, n.name, "let the array answer ping, or test the MTU from its side", "the MTU to the SAN %s is unknown: %s does not answer ping", p.of, p.Host)
		default:
			r.judgePing(n, p, "to the SAN "+p.of)
		}
	})
	return counted("paths to portals that take connections and carry the full MTU", count)
}

// vlans checks the beacons on the guests' networks.
func (r *report) vlans() string {
	count := 0
	for _, n := range r.checked() {
		if n.beaconError != "" {
			r.add(v1.CheckSkipped, n.name, "run the check again", "the VLANs of its guests are not checked: %s", n.beaconError)
			continue
		}
		for _, name := range r.beaconNetworks(n) {
			count += r.vlan(n, n.network(name))
		}
	}
	return counted("paths between nodes in guests' VLANs that carry the full MTU", count)
}

// vlan checks the beacons that a node heard on one network. It returns the number of peers that the node should
// have heard.
func (r *report) vlan(n *nodeInfo, w *v1.Network) (peers int) {
	var heard v1.BeaconsHeard
	if i := slices.IndexFunc(n.heard, func(h v1.BeaconsHeard) bool { return h.Network == w.Name }); i >= 0 {
		heard = n.heard[i]
	}
	var silent, small []*nodeInfo
	for _, peer := range r.checked() {
		other := peer.network(w.Name)
		if peer == n || peer.beaconError != "" || !needsBeacons(w, other) {
			continue
		}
		peers++
		switch {
		case slices.Contains(heard.Full, peer.name):
		case !slices.Contains(heard.Small, peer.name):
			silent = append(silent, peer)
		case other.MTU == w.MTU: // different MTUs are reported elsewhere
			small = append(small, peer)
		}
	}
	vlan, state := networks.VLANName(w.GuestVLAN), v1.CheckFailed
	ports := fmt.Sprintf("on the switch ports of %s, on those of the other nodes, and between the switches", strings.Join(w.Uplinks, ", "))
	fix := fmt.Sprintf("allow %s %s", vlan, ports)
	switch {
	case silent == nil && small == nil:
		return peers
	case r.late:
		r.add(v1.CheckSkipped, n.name, "run the check again", "%s of the network %s is not checked: a node was too slow to take part", vlan, w.Name)
		return peers
	case w.GuestVLAN == 0 && isTrunk(n, w):
		state, fix = v1.CheckWarning, "if no VM uses it without a VLAN, remove the network's role guests; else "+fix
	case silent != nil:
		r.broken[w.Name] = true
	}
	if silent != nil {
		r.add(state, n.name, fix, "guests on the network %s get no frames from %s in %s", w.Name, list(silent), vlan)
	}
	if small != nil {
		r.add(v1.CheckFailed, n.name, fmt.Sprintf("allow an MTU of %d %s, or lower the network's mtu", w.MTU, ports),
			"guests on the network %s get small frames from %s, but none with %d bytes", w.Name, list(small), w.MTU)
	}
	return peers
}

// isTrunk reports whether the node itself sends tagged frames over a network's uplinks. Their switch ports may
// then have no untagged VLAN.
func isTrunk(n *nodeInfo, w *v1.Network) bool {
	return w.VLAN != 0 || slices.ContainsFunc(n.facts.Networks, func(o v1.Network) bool { return o.On == w.Name })
}
