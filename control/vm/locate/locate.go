package locate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/replicated"
	"ringo/control/user/users"
	"ringo/control/vm/vms"
	"ringo/internal/vmid"
	"ringo/node"
)

// Locator finds VMs and tasks. It is safe for concurrent use.
type Locator struct {
	Node    *node.Node
	Cluster *peers.Cluster
	VMs     *vms.Manager
	Tables  *replicated.Tables
	// HasReplica reports whether a replica has a name.
	HasReplica func(name string) bool

	Lists Lists
}

// NodeOf returns the other member that has a VM. It returns "" if this node should handle the request: because it
// has a VM of that name, because the VM is an HA VM whose node is lost or that has none, or because the VM was not
// found. silent then lists the lost node, or the members that did not answer.
func (l *Locator) NodeOf(ctx context.Context, u users.User, name string) (node string, silent []string, err error) {
	self, found := l.Cluster.Self, map[string][]v1.VM{}
	if own, err := l.Node.VMs.Find(name); err == nil {
		incoming, to := l.Node.Migrations.Role(own.Name())
		if own.IsHA() || !incoming && to == "" {
			return "", nil, nil
		}
		found[self] = []v1.VM{{Name: own.Name(), Incoming: incoming, MigratingTo: to}}
	} else if ha := l.Cluster.Member.VM(name); ha != nil {
		node, silent = l.nodeOfOwner(ctx, ha.Owner)
		return node, silent, nil
	}
	awaited := l.recordedOn(u, name)
	twins := l.returnedWith(u, name) // the order of the answers must not choose between twins
	for a := range peers.AskAll(ctx, l.Cluster, l.Cluster.SystemUser(), func(ctx context.Context, api peers.API) (v1.VM, error) { return api.VMs().Get(ctx, name) }) {
		if a.Err == nil && !a.Value.Protected && u.Sees(a.Value.Latest().Tags) {
			found[a.Node] = []v1.VM{a.Value}
		}
		if a.Err == nil || v1.CodeOf(a.Err).Status() == errcode.NoVM.Status() {
			delete(awaited, a.Node)
		} else {
			silent = append(silent, a.Node)
		}
		twins = slices.DeleteFunc(twins, func(node string) bool { return node == a.Node })
		if at := localVMs(found); len(awaited)+len(twins) == 0 && len(at) > 0 && at[0].MigratingTo == "" {
			break // found: do not wait for an unreachable node that is not involved
		}
	}
	var nodes []string
	for _, v := range localVMs(found) {
		nodes = append(nodes, v.Node)
	}
	if slices.Contains(nodes, self) || len(nodes) == 0 && found[self] != nil {
		return "", nil, nil
	}
	for _, r := range l.Remote(name) { // a node may be lost before it has reported that its VM has migrated away
		if slices.ContainsFunc(localVMs(found), func(v v1.VM) bool { return v.ID == string(r.Identity.ID()) }) {
			delete(awaited, r.Node)
		}
	}
	lost := slices.Sorted(maps.Keys(awaited))
	switch all := slices.Sorted(slices.Values(slices.Concat(nodes, lost))); {
	case len(all) > 1:
		return "", nil, errcode.Conflict.Suggest("the nodes "+strings.Join(all, " and ")+" each have a VM "+name, remedy.NameNode.For(all[0]))
	case len(lost) == 1:
		return "", nil, l.errLost(name, lost[0])
	case len(nodes) == 1:
		return nodes[0], nil, nil
	}
	slices.Sort(silent)
	return "", silent, nil
}

// nodeOfOwner is NodeOf for an HA VM. A VM that finds no other node stays with its lost owner. Whatever ends that, such
// as a stop or another placement rule, only changes the cluster's state, so any member with quorum can do it.
// A member without quorum says that, instead of waiting for the owner.
func (l *Locator) nodeOfOwner(ctx context.Context, owner string) (node string, silent []string) {
	switch {
	case owner == "" || owner == l.Cluster.Self:
		return "", nil
	case !l.Cluster.IsUp(ctx, owner):
		return "", []string{owner}
	}
	return owner, nil
}

// MarkOwnerLost completes the description of an HA VM that NodeOf has left to this node because its owner is lost.
// silent is the result of NodeOf. Other VMs stay as they are.
func (l *Locator) MarkOwnerLost(x *v1.VM, silent []string) {
	if !x.Protected || len(silent) != 1 {
		return
	}
	owner := silent[0]
	x.Node = owner
	x.State = v1.StateUnknown
	x.Reason = reasonSilent
	why := l.Cluster.WhyUnplaced(x.Name, []v1.Member{{Name: owner, Problem: reasonSilent}})
	x.Status = v1.VMStatus{State: v1.StatusUnknown, Reason: reasonSilent}
	if why != "" {
		x.Status.Reason += "; it " + why
	}
}

// List returns the VMs on all members that the user may see.
func (l *Locator) List(ctx context.Context, u users.User) []v1.VM {
	found := map[string][]v1.VM{l.Cluster.Self: l.VMs.List()}
	for a := range peers.AskEach(ctx, l.Cluster, l.Cluster.SystemUser(), l.Lists.Fetch) {
		if a.Err == nil {
			found[a.Node] = a.Value
		}
	}
	all := l.Merge(found)
	for i, v := range all {
		if v.Protected && v.Version == "" { // no node has described it
			if full, ok := l.VMs.DescribeRecord(v.Name); ok {
				all[i].Definition, all[i].Version = full.Definition, full.Version
			}
		}
	}
	return slices.DeleteFunc(all, func(v v1.VM) bool { return !u.Sees(v.Latest().Tags) })
}

// Merge builds the list of the cluster's VMs from the lists of the members that answered. The result has each VM
// once, and is sorted by name and node. A VM that no member described has only its size and tags.
func (l *Locator) Merge(found map[string][]v1.VM) []v1.VM {
	count := 0
	for _, list := range found {
		count += len(list)
	}
	all := slices.Grow(localVMs(found), count)
	ha, _ := l.Cluster.HAVMs()   // read after the answers: a migration's destination lists the VM before it owns it
	names := map[string]string{} // by ID
	for name, v := range ha {
		if id := v.Identity.ID(); id != "" {
			names[string(id)] = name
		}
	}
	for node, list := range found {
		for _, v := range list {
			name := cmp.Or(names[v.ID], v.Name) // its node may not have applied a rename yet
			if v.Protected && ha[name].Owner == node {
				v.Node = node
				all = append(all, v)
				delete(ha, name)
			}
		}
	}
	for name, p := range ha {
		v := outline(name, p.Owner, p.CPUs, p.Memory, l.VMs.TagsOfRecord(&p))
		v.Protected, v.Storage = true, l.VMs.StorageOfRecord(&p)
		vms.Identify(&v, p.Identity)
		if _, answered := found[p.Owner]; answered || p.Owner == "" {
			v.State, v.Reason = v1.StateStopped, ""
			if p.On {
				v.Reason = "about to start"
			} else if v.Hibernated = l.Node.VMs.IsHibernated(name); v.Hibernated {
				v.Reason = v1.ReasonHibernated
			}
			v.Definition.Template = l.Cluster.Member.IsTemplate(&p)
		}
		all = append(all, v)
	}
	all = append(all, l.onSilentNodes(found, all)...)
	l.VMs.CompleteStatus(all, found)
	return sorted(all)
}

// onSilentNodes returns the VMs without HA of the members that have not answered.
//
// A node may be lost before it has reported that a VM has migrated away, so it leaves out those that another node lists.
// But a copy that was taken over from a returned node is a twin, and does not stand for the VM.
func (l *Locator) onSilentNodes(found map[string][]v1.VM, listed []v1.VM) (all []v1.VM) {
	silent := slices.DeleteFunc(l.Cluster.OtherNodes(), func(node string) bool {
		_, answered := found[node]
		return answered
	})
	if len(silent) == 0 {
		return nil
	}
	nodeOf := map[string][]string{} // by ID
	for _, v := range listed {
		if v.ID != "" {
			nodeOf[v.ID] = append(nodeOf[v.ID], v.Node)
		}
	}
	hasMoved := func(v v1.VM) bool {
		return slices.ContainsFunc(nodeOf[v.ID], func(node string) bool { return !l.isTaken(node, vmid.ID(v.ID)) })
	}
	inventories := l.Cluster.Inventories()
	for _, node := range silent {
		all = append(all, slices.DeleteFunc(l.recorded(node, inventories), hasMoved)...)
	}
	return all
}

// sorted returns VMs by name and node. It sorts pointers, since a VM's description is too large to be swapped.
func sorted(all []v1.VM) []v1.VM {
	order := make([]*v1.VM, len(all))
	for i := range all {
		order[i] = &all[i]
	}
	slices.SortFunc(order, func(a, b *v1.VM) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	result := slices.Grow([]v1.VM(nil), len(all))
	for _, v := range order {
		result = append(result, *v)
	}
	return result
}

// localVMs returns the non-HA VMs in found, with Node set. During a migration both nodes list the VM. It counts
// for the source until the destination has committed.
func localVMs(found map[string][]v1.VM) (all []v1.VM) {
	for node, list := range found {
		for _, v := range list {
			arrived := slices.ContainsFunc(found[v.MigratingTo], func(o v1.VM) bool { return o.Name == v.Name && !o.Incoming })
			if !v.Protected && !v.Incoming && !arrived {
				v.Node = node
				all = append(all, v)
			}
		}
	}
	return all
}

const reasonSilent = "its node does not answer"

// outline describes a VM whose node does not answer.
func outline(name, node string, vcpus int, memory uint64, tags []string) v1.VM {
	return v1.VM{
		Name: name, Node: node, State: v1.StateUnknown, Reason: reasonSilent,
		Definition: v1.Definition{Name: name, VCPUs: vcpus, Memory: memory, Tags: tags, Disks: []v1.DefinedDisk{}, NICs: []v1.DefinedNIC{}},
	}
}
