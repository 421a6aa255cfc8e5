package network

import (
	"fmt"
	"time"

	"ringo/api/bundle"
	vswitch "ringo/network/switch"
)

// dropLogPause is the least time between two log lines for one NIC and reason.
const dropLogPause = time.Hour

// loggedDrops are the reasons that an administrator can do something about.
var loggedDrops = [...]vswitch.Drop{
	vswitch.WrongVLAN, vswitch.SpoofedMAC, vswitch.TakenMAC, vswitch.TooManyMACs, vswitch.SpoofedAddress, vswitch.OverRate,
	vswitch.TooLarge, vswitch.Unreachable,
}

// dropReport is the last log line about a counter.
type dropReport struct {
	count uint64
	at    time.Time
}

// isDue reports whether the counter has changed, and the last line is long enough ago.
func (r *dropReport) isDue(count uint64) bool {
	return count != r.count && (r.count == 0 || time.Since(r.at) >= dropLogPause)
}

// dropReports records what was reported about one port's dropped frames.
type dropReports struct {
	byReason [len(loggedDrops)]dropReport
	firewall firewallReports
}

// LogDrops logs why frames that VMs have sent were dropped, and which key would allow them. One
// goroutine calls it every few seconds, with the definitions in effect.
func (m *Manager) LogDrops(vms []*bundle.VM) {
	last := m.reported
	m.reported = map[*vswitch.Port]dropReports{}
	for _, v := range vms {
		for i := range v.NICs {
			if p := m.port(v, i); p != nil {
				m.reported[p] = m.logDrops(v, i, p, last[p])
			}
		}
	}
}

func (m *Manager) logDrops(v *bundle.VM, i int, p *vswitch.Port, reports dropReports) dropReports {
	counts := p.Stats().Sent.Drops
	for at, why := range loggedDrops {
		r := &reports.byReason[at]
		if !r.isDue(counts[why]) {
			continue
		}
		if text := explainDrop(&v.NICs[i], i, why, p.LastDropped(why)); text != "" {
			m.env.Log.Warnf("VM %s: NIC %d: dropped %d of its frames %s", v.Name, i, counts[why]-r.count, text)
			r.at = time.Now()
		}
		r.count = counts[why]
	}
	m.logFirewall(v, i, &reports.firewall)
	return reports
}

// explainDrop completes a log line with the last frame's address; "" if there is nothing to say.
func explainDrop(d *bundle.NIC, i int, why vswitch.Drop, last vswitch.Address) string {
	key := func(name string) string { return fmt.Sprintf("nics[%d].%s", i, name) }
	switch vlan := int(last.VLAN); {
	case why == vswitch.WrongVLAN && vlan == d.VLAN:
		return fmt.Sprintf("for their VLAN tags; its native VLAN (%s) is used without a tag, and no frame may have two", key("vlan"))
	case why == vswitch.WrongVLAN && d.Trunk.Has(vlan):
		return fmt.Sprintf("for their VLAN tags, the last in VLAN %d; no frame may have two", vlan)
	case why == vswitch.WrongVLAN:
		return fmt.Sprintf("for their VLAN tags, the last with %d; %s allows tags", vlan, key("trunk"))
	case why == vswitch.SpoofedMAC && last.MAC.IsGroup():
		return fmt.Sprintf("for their source MAC addresses, the last from %v; a multicast address cannot be a source", last.MAC)
	case why == vswitch.SpoofedMAC:
		return fmt.Sprintf("for their source MAC addresses, the last from %v; %s allows further ones", last.MAC, key("extra-macs"))
	case why == vswitch.TakenMAC:
		return fmt.Sprintf("from the MAC address of another NIC or of the node, the last from %v; no key allows that", last.MAC)
	case why == vswitch.TooManyMACs:
		return fmt.Sprintf("from new MAC addresses, the last from %v; it has %d in use, which is the limit", last.MAC, maxLearned)
	case why == vswitch.SpoofedAddress:
		return fmt.Sprintf("that %s does not allow", key("addresses"))
	case why == vswitch.OverRate:
		return "above " + key("rate")
	case why == vswitch.TooLarge:
		return "that are larger than the mtu of network " + d.Network
	case why == vswitch.Unreachable && d.Isolated:
		return fmt.Sprintf("for other isolated NICs; see %s", key("isolated"))
	}
	return ""
}
