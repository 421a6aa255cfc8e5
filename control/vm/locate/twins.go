package locate

import (
	"slices"

	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/member"
	"ringo/control/user/users"
	"ringo/internal/vmid"
)

// AlsoOn returns the other members that have a twin or a namesake of a VM, as far as a user may see it. It asks no
// member.
func (l *Locator) AlsoOn(u users.User, x *v1.VM) []string {
	nodes := l.returnedWith(u, x.Name)
	taken := l.Node.VMs.TakenBy(vmid.ID(x.ID)) != ""
	for _, r := range l.Remote(x.Name) {
		migrating := string(r.Identity.ID()) == x.ID && !taken // both nodes report the VM then
		if !migrating && u.Sees(r.Tags) {
			nodes = append(nodes, r.Node)
		}
	}
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return node == x.Node })
	return slices.Compact(slices.Sorted(slices.Values(nodes)))
}

// returnedWith returns the other members that still have their copy of a VM that was taken from them, unless their
// heartbeats are known to be lost. Remote leaves such copies out. name may be a selector.
func (l *Locator) returnedWith(u users.User, name string) []string {
	selected, _ := vmid.Selected(name)
	nodes, _ := member.Read(l.Cluster.Member, func(view agent.View) (nodes []string) {
		for node, inventory := range view.Inventories {
			for id, v := range inventory {
				if v.Taken.By != "" && (v.Name == name || id == selected) && node != l.Cluster.Self && u.Sees(v.Tags) {
					nodes = append(nodes, node)
				}
			}
		}
		return nodes
	})
	return slices.DeleteFunc(nodes, func(node string) bool { return l.hasLink(node, heartbeat.Lost) && !l.hasLink(node, heartbeat.Up) })
}

// isTaken reports whether a member's copy of a VM was taken over by another node.
func (l *Locator) isTaken(node string, id vmid.ID) bool {
	taken, _ := member.Read(l.Cluster.Member, func(view agent.View) bool {
		v := view.Inventories[node][id]
		return v != nil && v.Taken.Done
	})
	return taken
}

// hasLink reports whether a link to a member is in a state.
func (l *Locator) hasLink(node string, state heartbeat.State) bool {
	return slices.ContainsFunc(l.Cluster.Member.Links(), func(k member.Link) bool { return k.Peer == node && k.State == state })
}
