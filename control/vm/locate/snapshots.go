package locate

import (
	"cmp"
	"context"
	"slices"

	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
)

// Snapshots lists the snapshots of this node's VMs, and of HA VMs without a node, oldest first. With cluster, it
// also asks the other members. missing lists the members that did not answer.
func (l *Locator) Snapshots(ctx context.Context, u users.User, cluster bool) (all []v1.Snapshot, missing []string) {
	add := func(vm, node string) {
		if !u.Sees(l.VMs.Tags(vm)) {
			return
		}
		list, _ := l.VMs.Snapshots.List(vm) // a VM that is gone has none
		for _, s := range list {
			s.VM, s.Node = vm, node
			all = append(all, s)
		}
	}
	for _, v := range l.Node.VMs.List() {
		add(v.Name(), l.Cluster.Self)
	}
	ha, _ := l.Cluster.HAVMs()
	for name, v := range ha {
		if v.Owner != "" {
			continue
		}
		if _, absent := l.Node.VMs.Find(name); absent != nil {
			add(name, "")
		}
	}
	if cluster {
		for a := range peers.AskAll(ctx, l.Cluster, u, func(ctx context.Context, api peers.API) ([]v1.Snapshot, error) {
			return api.Snapshots().ListAll(ctx, false)
		}) {
			all = append(all, a.Value...)
			if a.Err != nil {
				missing = append(missing, a.Node)
			}
		}
	}
	order := func(a, b v1.Snapshot) int {
		if o := a.Made.Compare(b.Made); o != 0 {
			return o
		}
		return cmp.Or(cmp.Compare(a.VM, b.VM), cmp.Compare(a.Name, b.Name))
	}
	slices.SortFunc(all, func(a, b v1.Snapshot) int {
		if o := order(a, b); o != 0 {
			return o
		}
		return cmp.Compare(b.Node, a.Node) // of a VM that has just started, the entry with its node stays
	})
	slices.Sort(missing)
	return slices.CompactFunc(all, func(a, b v1.Snapshot) bool { return order(a, b) == 0 }), missing // every member lists the snapshots of an HA VM that is off
}
