package backup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
	"ringo/internal/shell"
)

// fitVLAN removes the keys vlan and trunk from NIC i if its new network is itself a VLAN other than the NIC's.
// Since that moves the NIC to another VLAN, fitVLAN fails unless the user chose the network. from is the NIC's
// network in the backup.
func (p *Plan) fitVLAN(t *Target, nic *yaml.Node, i int, from string) error {
	to, own := word(nic, "network"), word(nic, "vlan")
	vlan, isVLAN := t.VLANs[to]
	if !isVLAN || get(nic, "trunk").Kind == 0 && (own == "" || own == strconv.Itoa(vlan)) {
		return nil
	}
	if t.Networks[from]+t.Networks[""] == "" {
		return &TargetError{"network", fmt.Sprintf("NIC %d had other VLANs than the network %s, which is VLAN %d; choose that network, or the one that it is on", i, to, vlan),
			"--network " + shell.Quote(from+"=NETWORK")}
	}
	set(nic, "vlan", "")
	set(nic, "trunk", "")
	p.Notes = append(p.Notes, fmt.Sprintf("NIC %d is in VLAN %d of the network %s, in the place of its own VLANs", i, vlan, to))
	return nil
}

// noteLostGroups adds a note for each firewall group that applied to the VM through its tags, and does not apply
// on this node.
func (p *Plan) noteLostGroups(b *Backup, t *Target, top *yaml.Node) {
	tags := strings.Split(word(top, "tags"), ",")
	for _, n := range get(top, "tags").Content {
		tags = append(tags, n.Value)
	}
	for _, group := range b.VM.Firewall {
		applies := slices.ContainsFunc(tags, func(tag string) bool { return slices.Contains(t.Groups[group], trim(tag)) })
		if !applies && len(get(top, "nics").Content) > 0 {
			p.Notes = append(p.Notes, "it loses its firewall group "+limits.Quote(group)+": the node has none of that name with a tag of the VM")
		}
	}
}

// AddNetwork tells the target of one of its node's networks.
func (t *Target) AddNetwork(name string, formerNames []string) {
	t.Switches = append(t.Switches, name)
	if t.Renamed == nil {
		t.Renamed = map[string]string{}
	}
	for _, former := range formerNames {
		if former != name {
			t.Renamed[former] = name
		}
	}
}
