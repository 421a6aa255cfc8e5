package owners

import (
	"encoding/json"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/firewall"
	"ringo/control/user/users"
	"ringo/control/vm/define"
	"ringo/control/vm/vms"
)

// keepFirewall adjusts an owner's request so that the owner cannot change the new VM's firewall by choosing its
// tags or its network. It rejects tags that would add a group, or make the VM a peer in a rule. Groups that the
// chosen tags would not give the VM are named in its NICs instead.
func (m *Manager) keepFirewall(u users.User, n *v1.Provision, template *bundle.VM) error {
	b := m.Node.Config.Bundle()
	if template == nil {
		return forbid("this node cannot read the definition of " + n.From)
	}
	nics := template.NICs
	if n.Network == v1.NoNetwork {
		nics = nil
	} else if n.Network != "" {
		nics = []bundle.NIC{movedNIC(b, template, n.Network)}
		n.Edits = []v1.Edit{nicEdit(nics[0])}
	}
	groups := b.GroupsByTags(m.decidingTags(b, u, template))
	peerTags := firewall.PeerTags(b.FirewallGroups...)
	declares := slices.ContainsFunc(nics, func(n bundle.NIC) bool { return len(n.Addresses) > 0 })
	opens := func(tag string) bool {
		adds := slices.ContainsFunc(b.GroupsByTags([]string{tag}), func(g string) bool { return !slices.Contains(groups, g) })
		return adds || declares && slices.Contains(peerTags, tag) && !slices.Contains(template.Tags, tag)
	}
	if len(n.Tags) == 0 { // not the template's tags: they would expose the VM to everyone who may clone it
		n.Tags = u.Tags[max(slices.IndexFunc(u.Tags, func(tag string) bool { return !opens(tag) }), 0):][:1]
	}
	if i := slices.IndexFunc(n.Tags, opens); i >= 0 {
		return fault.Field("tags", "the firewall names the tag %s, so an owner can give it only to a VM from a template that has it", n.Tags[i])
	}
	if slices.Equal(b.GroupsByTags(n.Tags), groups) {
		return nil
	}
	for i, nic := range nics {
		rest := slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return slices.Contains(nic.Firewall, g) })
		n.Edits = append(n.Edits, define.ListEdits(fmt.Sprintf("nics[%d].firewall", i), slices.Concat(nic.Firewall, rest))...)
	}
	return nil
}

// movedNIC returns the NIC of an owner's clone in a network. It keeps all that the template's NIC has, as far as that network
// allows.
func movedNIC(b *bundle.Bundle, template *bundle.VM, network string) bundle.NIC {
	nic := define.ReplacedNIC(template, network)
	nic.Network, nic.MAC, nic.Slot = network, "", 0
	isOneVLAN := func(w bundle.Network) bool { return w.Name == network && (w.On != "" || w.NAT.Enabled()) }
	if slices.ContainsFunc(b.Networks, isOneVLAN) {
		nic.VLAN, nic.Trunk = 0, nil
	}
	return nic
}

// nicEdit returns the edit that makes a NIC the only one of a definition.
func nicEdit(nic bundle.NIC) v1.Edit {
	list, _ := json.Marshal(vms.Definition(&bundle.VM{NICs: []bundle.NIC{nic}}).NICs) // these types always marshal
	return v1.Edit{Op: v1.EditSet, Key: "nics", Value: string(list), YAML: true}
}

// decidingTags returns the tags that determine the firewall groups of an owner's new VM. These are the template's
// tags, minus the tags that belong only to other users. All of the owner's tags are added, unless the template
// already has a tag of the owner that selects a group.
func (m *Manager) decidingTags(b *bundle.Bundle, u users.User, template *bundle.VM) []string {
	var others []string
	k := m.Users.Keys()
	for _, x := range k.Users {
		others = append(others, x.Tags...)
	}
	for _, g := range k.ActiveGroups() {
		others = append(others, g.Tags...)
	}
	for _, l := range b.Logins {
		for _, g := range l.Groups {
			others = append(others, g.Tags...)
		}
	}
	own := func(tag string) bool { return slices.Contains(u.Tags, tag) }
	tags := slices.DeleteFunc(slices.Clone(template.Tags), func(tag string) bool { return !own(tag) && slices.Contains(others, tag) })
	if !slices.ContainsFunc(tags, func(tag string) bool { return own(tag) && len(b.GroupsByTags([]string{tag})) > 0 }) {
		tags = append(tags, u.Tags...)
	}
	return tags
}
