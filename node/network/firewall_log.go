package network

import (
	"fmt"
	"net/netip"
	"time"

	"ringo/api/bundle"
	"ringo/network/conntrack"
	"ringo/network/firewall"
	"ringo/network/packet"
)

// firewallLogPause is the least time between two log lines with the dropped packets of one NIC.
const firewallLogPause = time.Minute

// firewallReports is what was logged of a NIC's firewall.
type firewallReports struct {
	logged time.Time
	full   dropReport
}

// logFirewall logs a few of the packets that a NIC has dropped, if a group asks for that, and a full table in any case.
func (m *Manager) logFirewall(v *bundle.VM, i int, r *firewallReports) {
	_, f := m.guests.find(portName(v, i))
	if f == nil {
		return
	}
	if s := f.Stats(); r.full.isDue(s.Drops[firewall.TableFull]) {
		m.env.Log.Warnf("VM %s: NIC %d: the firewall refuses new connections, since it tracks only %d; nics[%[2]d].connections allows more", v.Name, i, s.Limit)
		r.full = dropReport{s.Drops[firewall.TableFull], time.Now()}
	}
	if time.Since(r.logged) < firewallLogPause {
		return
	}
	drops, more := f.Dropped()
	for _, d := range drops {
		m.env.Log.Infof("VM %s: NIC %d: the firewall has dropped %s", v.Name, i, describeDrop(d))
		r.logged = time.Now()
	}
	if more > 0 {
		m.env.Log.Infof("VM %s: NIC %d: the firewall has dropped %d more packets", v.Name, i, more)
	}
}

var dropReasons = map[firewall.Reason]string{
	firewall.Denied: "the rules do not allow it", firewall.NoConnection: "it belongs to no connection",
	firewall.Invalid: "it is malformed, or a fragment without the first one", firewall.TableFull: "the table of connections is full",
}

func describeDrop(d firewall.Drop) string {
	way, from, to := "outbound", netip.AddrPortFrom(d.Local.IP(d.IPv6), d.LocalPort), netip.AddrPortFrom(d.Remote.IP(d.IPv6), d.RemotePort)
	if d.Direction == conntrack.In {
		way, from, to = "inbound", to, from
	}
	what := fmt.Sprintf("protocol %d from %v to %v", d.Protocol, from.Addr(), to.Addr())
	switch {
	case d.Kind == conntrack.NotIP:
		return "an " + way + " frame that is neither IP nor ARP"
	case d.Kind == conntrack.Error:
		what = fmt.Sprintf("ICMP error about a packet from %v to %v", to.Addr(), from.Addr())
	case d.Protocol == packet.ProtocolTCP:
		what = fmt.Sprintf("TCP from %v to %v", from, to)
	case d.Protocol == packet.ProtocolUDP:
		what = fmt.Sprintf("UDP from %v to %v", from, to)
	case d.Protocol == conntrack.ProtocolICMP || d.Protocol == packet.ProtocolICMPv6:
		what = fmt.Sprintf("ICMP from %v to %v", from.Addr(), to.Addr())
	}
	return fmt.Sprintf("%s %s: %s", way, what, dropReasons[d.Reason])
}
