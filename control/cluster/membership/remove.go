package membership

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/vm/locate"
	"ringo/node"
	"ringo/storage/catalog"
)

// Remover removes other members from the cluster.
type Remover struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Locator *locate.Locator
}

// Remove removes another member. If the cluster would lose data that it can still save, that needs force.
func (r *Remover) Remove(ctx context.Context, name string, force bool) error {
	lost, err := r.Check(ctx, name)
	if err != nil {
		return err
	}
	if lost.NeedsForce && !force {
		return errLoses(name, lost)
	}
	if pools := r.Node.Pools.Cluster(); pools != nil {
		if err := pools.FenceNode(ctx, name); err != nil {
			return err
		}
	}
	if err := r.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Remove(ctx, name) }); err != nil {
		return err
	}
	if vms := slices.Concat(lost.Recoverable, lost.VMs, lost.Templates); len(vms) > 0 {
		r.Node.Log.Warnf("node %s is removed from the cluster, and with it the VMs and templates %s", name, strings.Join(vms, ", "))
	}
	if len(lost.Volumes) > 0 {
		r.Node.Log.Warnf("node %s is removed from the cluster, and with it the only current copy of %s", name, strings.Join(lost.Volumes, ", "))
	}
	return nil
}

// Check returns what the cluster loses with a member, or why that cannot be removed. A member that is up keeps its
// VMs, as if it had left by itself. So it must meet the same conditions, and nothing is lost.
func (r *Remover) Check(ctx context.Context, name string) (v1.Removal, error) {
	m, err := r.Cluster.Membership()
	if err != nil {
		return v1.Removal{}, err
	}
	if name == r.Cluster.Self {
		return v1.Removal{}, fmt.Errorf("%w: it leaves by itself", member.ErrAlreadyMember)
	}
	has, err := holdingsOf(m, name)
	switch {
	case err != nil || has.witness:
		return v1.Removal{}, err
	case len(has.haVMs) > 0:
		return v1.Removal{}, fmt.Errorf("%w: node %q has the HA VMs %s; migrate or stop them", state.ErrInUse, name, strings.Join(has.haVMs, ", "))
	case r.Cluster.IsUp(ctx, name):
		return v1.Removal{}, r.checkMayLeave(ctx, name, has)
	}
	lost := v1.Removal{Volumes: has.onlyCopies}
	inventory := r.Cluster.Inventories()[name]
	for _, v := range r.Locator.Recorded(name) {
		i := slices.IndexFunc(inventory, func(entry *state.LocalVM) bool { return string(entry.Identity.ID()) == v.ID })
		switch {
		case i >= 0 && r.isRecoverable(inventory[i]):
			lost.Recoverable = append(lost.Recoverable, v.Name)
		case v.Definition.Template:
			lost.Templates = append(lost.Templates, v.Name)
		default:
			lost.VMs = append(lost.VMs, v.Name)
		}
	}
	lost.NeedsForce = len(lost.Recoverable)+len(lost.Volumes) > 0
	return lost, nil
}

// holdings is what the cluster's state says that a member has.
type holdings struct {
	witness    bool
	haVMs      []string
	disk       *catalog.LUN // one of its own disks that is in a cluster pool, or nil
	onlyCopies []string     // the volumes whose current copies are all on such disks
}

func holdingsOf(m *member.Member, name string) (holdings, error) {
	has, err := member.Read(m, func(v agent.View) *holdings {
		if v.Members[name] == nil {
			return nil
		}
		has := &holdings{witness: v.Members[name].Witness}
		for _, x := range v.VMs {
			if x.Owner == name {
				has.haVMs = append(has.haVMs, x.Name)
			}
		}
		if v.Storage == nil {
			return has
		}
		for _, l := range v.Storage.LUNs {
			if l.Node == name && (has.disk == nil || l.Name < has.disk.Name) {
				has.disk = new(*l)
			}
		}
		hosts := v.Storage.Hosts()
		for _, volume := range v.Storage.Volumes {
			if volume.Listed() && volume.Count(catalog.Current) == 1 && slices.Contains(hosts[volume.FullName()], name) {
				has.onlyCopies = append(has.onlyCopies, volume.FullName())
			}
		}
		return has
	})
	if agent.IgnoreNoState(err) != nil {
		return holdings{}, err
	}
	if has == nil {
		return holdings{}, fmt.Errorf("%w: node %q", state.ErrNotFound, name)
	}
	slices.Sort(has.haVMs)
	slices.Sort(has.onlyCopies)
	return *has, nil
}

// checkMayLeave refuses a member that is up if it could not leave by itself.
func (r *Remover) checkMayLeave(ctx context.Context, name string, has holdings) error {
	if l := has.disk; l != nil {
		err := fmt.Errorf("%w: node %s is up, and its disk %s is in pool %s", state.ErrInUse, name, l.Name, l.Pool)
		return errcode.WithRemedy(err, remedy.RemoveDisk.ForItem(l.Pool, l.String()))
	}
	for _, v := range r.volumeUsers(ctx, name) {
		for _, volume := range v.Volumes {
			if r.Node.Pools.ClusterPool(volume) != nil {
				return fmt.Errorf("%w: node %s is up, and its VM %s has the volume %s of a cluster pool; migrate that VM, or protect or delete it",
					state.ErrInUse, name, v.Name, volume)
			}
		}
	}
	return nil
}

// volumeUsers returns the names and the volumes of a member's VMs without HA. A member below level 0.5 has no
// inventory, and is asked.
func (r *Remover) volumeUsers(ctx context.Context, name string) (all []*state.LocalVM) {
	if inventory, reported := r.Cluster.Inventories()[name]; reported {
		return inventory
	}
	vms, _ := r.Cluster.RemoteVMs(ctx) // the error may be another member's
	for _, v := range vms {
		if v.Node != name {
			continue
		}
		user := &state.LocalVM{Name: v.Name}
		for _, d := range slices.Concat(v.Definition.Disks, v.Latest().Disks) {
			user.Volumes = append(user.Volumes, d.Volume)
		}
		all = append(all, user)
	}
	return all
}

// isRecoverable reports whether a VM has data on shared disks, and another node could run it.
func (r *Remover) isRecoverable(v *state.LocalVM) bool {
	d, err := r.Cluster.Member.CheckRecover(v, true)
	return err == nil && slices.ContainsFunc(d.Disks, r.Node.VMs.IsShared)
}

func errLoses(name string, lost v1.Removal) error {
	var parts []string
	advice := remedy.ForceRemoval
	if len(lost.Recoverable) > 0 {
		parts = append(parts, "the VMs "+strings.Join(lost.Recoverable, ", ")+", whose disks are shared")
		advice = remedy.RecoverBeforeRemoval.For(lost.Recoverable[0])
	}
	if len(lost.Volumes) > 0 {
		parts = append(parts, "the only current copy of "+strings.Join(lost.Volumes, ", "))
	}
	return errcode.Conflict.Suggest("with node "+name+" the cluster would lose "+strings.Join(parts, ", and "), advice)
}
