package configuration

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/config/settings"
)

// withoutRenames leaves out the deletions of networks that next has under new names.
func withoutRenames(changes []settings.Change, next *settings.Tree) []settings.Change {
	return slices.DeleteFunc(changes, func(c settings.Change) bool {
		return c.Key == "networks" && c.Action == settings.Deleted && next.HasFormerName(c.Name)
	})
}

// checkHAVMs refuses the deletion of what an HA VM uses, wherever that is.
func (s *Shared) checkHAVMs(changes []settings.Change) error {
	if !slices.ContainsFunc(changes, func(c settings.Change) bool { return c.Action == settings.Deleted }) {
		return nil
	}
	known, _ := s.Cluster.HAVMs() // if they are unavailable, the commit fails anyway
	var vms []*bundle.VM
	for name, v := range known {
		if d, err := s.Node.VMs.Validate(name, []byte(v.Definition)); err == nil {
			vms = append(vms, d)
		}
	}
	return refuseDeletions(errcode.Conflict, changes, vms)
}

// checkHANICs refuses a network change that would make an HA VM's definition invalid. text is this node's
// ringo.yaml with the change applied.
func (s *Shared) checkHANICs(changes []settings.Change, text []byte) error {
	now := s.Node.Config.Bundle()
	if now == nil || !slices.ContainsFunc(changes, func(c settings.Change) bool { return c.Key == "networks" }) {
		return nil
	}
	next, err := s.Node.Config.Parse(text)
	if err != nil {
		return nil // checkAll reports it
	}
	known, _ := s.Cluster.HAVMs() // if they are unavailable, the commit fails anyway
	for _, name := range slices.Sorted(maps.Keys(known)) {
		definition := []byte(known[name].Definition)
		_, err := next.ParseVM(definition)
		if wrong, ok := errors.AsType[bundle.Problems](err); ok {
			if _, err := now.ParseVM(definition); err == nil {
				return errcode.Conflict.New("the HA VM "+name+" could not start any more: "+wrong[0].Msg, "change its NIC first")
			}
		}
	}
	return nil
}

// checkSANs refuses to delete a SAN or share that holds the quorum disk or a LUN of a cluster pool. The check uses
// the cluster's state, because a node knows only the LUNs that it has open.
func (s *Shared) checkSANs(changes []settings.Change) error {
	users, _ := member.Read(s.Cluster.Member, func(v agent.View) map[string]string {
		users := map[string]string{} // by LUN
		if v.Policy.TieBreak {
			users[v.Policy.QuorumDisk] = "is the quorum disk"
		}
		if v.Storage != nil {
			for _, l := range v.Storage.LUNs {
				users[l.String()] = "is in the pool " + l.Pool
			}
		}
		return users
	})
	for _, c := range changes {
		for _, lun := range slices.Sorted(maps.Keys(users)) {
			if c.Action == settings.Deleted && (c.Key == "san" || c.Key == "shares") && strings.HasPrefix(lun, c.Name+"/") {
				return errcode.Conflict.New(fmt.Sprintf("%s: %s cannot be deleted, because %s %s", c.Key, c.Name, lun, users[lun]), "")
			}
		}
	}
	return nil
}

// explainRefusal improves the error for a ringo.yaml that deletes something which unchanged VMs or networks still
// use. The original error points only at the lines of those VMs or networks; the new one names the deletion. Any
// other refusal is returned as it is.
func (s *Shared) explainRefusal(text []byte, refusal error) error {
	wrong, _ := errors.AsType[bundle.Problems](refusal)
	if len(wrong) == 0 {
		return refusal
	}
	current, _, err := s.Node.Config.Text()
	if err != nil {
		return refusal
	}
	now, err := settings.Read(current)
	next, unreadable := settings.Read(text)
	if err != nil || unreadable != nil {
		return refusal
	}
	changes, changed := withoutRenames(settings.Diff(now, next), next), map[string]bool{}
	for _, c := range changes {
		if c.Key == "vms" {
			changed[c.Name] = true
		}
	}
	if err := refuseNetworkDeletions(changes, s.Node.Config.Bundle()); err != nil || len(wrong.VMs()) == 0 {
		return cmp.Or(err, refusal)
	}
	var vms []*bundle.VM
	for _, v := range s.Node.Config.Bundle().VMs {
		if !changed[v.Name] && !changed[""] { // "" means that the whole list changed, because an entry has no name
			vms = append(vms, &v)
		}
	}
	return cmp.Or(refuseDeletions(errcode.Invalid, changes, vms), refusal)
}

// refuseNetworkDeletions fails if a deleted network is still used by an unchanged network of b, through the key on
// or nat-via.
func refuseNetworkDeletions(changes []settings.Change, b *bundle.Bundle) error {
	for _, c := range changes {
		if c.Key != "networks" || c.Action != settings.Deleted || b == nil {
			continue
		}
		var users []string
		for _, n := range b.Networks {
			changed := slices.ContainsFunc(changes, func(o settings.Change) bool { return o.Key == c.Key && o.Name == n.Name })
			if !changed && (n.On == c.Name || n.NAT.Via == c.Name) {
				users = append(users, n.Name)
			}
		}
		if len(users) > 0 {
			return inUse(errcode.Invalid, c, "network", users)
		}
	}
	return nil
}

// refuseDeletions names the VMs that use what a change deletes.
func refuseDeletions(code errcode.Code, changes []settings.Change, vms []*bundle.VM) error {
	for _, c := range changes {
		if c.Action != settings.Deleted {
			continue
		}
		var users []string
		for _, d := range vms {
			if uses(d, c) {
				users = append(users, d.Name)
			}
		}
		if len(users) > 0 {
			return inUse(code, c, "VM", users)
		}
	}
	return nil
}

func inUse(code errcode.Code, c settings.Change, kind string, users []string) error {
	slices.Sort(users)
	who := "the " + kind + " " + users[0] + " uses"
	if len(users) > 1 {
		who = "the " + kind + "s " + strings.Join(users, ", ") + " use"
	}
	return code.Errorf("%s: %s cannot be deleted, because %s it", c.Key, c.Name, who)
}

func uses(d *bundle.VM, c settings.Change) bool {
	inside := func(name string) bool { return strings.HasPrefix(name, c.Name+"/") }
	return c.Key == "networks" && slices.ContainsFunc(d.NICs, func(n bundle.NIC) bool { return n.Network == c.Name }) ||
		c.Key == "firewall-groups" && slices.ContainsFunc(d.NICs, func(n bundle.NIC) bool { return slices.Contains(n.Firewall, c.Name) }) ||
		c.Key == "san" && slices.ContainsFunc(d.DisksAndMedia(), func(k bundle.Disk) bool { return inside(k.SAN) }) ||
		c.Key == "shares" && slices.ContainsFunc(d.CDROMs, func(k bundle.CDROM) bool { return inside(k.Share) }) ||
		c.Key == "pools" && slices.ContainsFunc(d.Volumes(), inside)
}
