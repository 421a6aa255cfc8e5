package locate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/vm/vms"
	"ringo/internal/vmid"
	"ringo/node/vm"
)

// ErrLost is the error of NodeOf for a VM without HA whose node does not answer.
var ErrLost = errcode.PeerFailed.New("its node does not answer", "look at that node; without HA the VM does not fail over")

func (l *Locator) errLost(name, node string) error {
	x := l.Remote(name)
	if len(x) != 1 {
		return errcode.Restate(ErrLost, "the VM "+name+" is on node "+node+", which does not answer")
	}
	err := errcode.Restate(ErrLost, "the VM "+x[0].Name+" is on node "+node+", which does not answer")
	return errcode.WithRemedy(err, remedy.RecoverVM.For(x[0].Name))
}

// Remote is a VM without HA of another member, as that member has last reported it.
type Remote struct {
	*state.LocalVM
	Node string
}

// Remote returns the VMs without HA of other members that have a name or a selector. It asks no member.
func (l *Locator) Remote(name string) []Remote {
	all, _ := member.Read(l.Cluster.Member, func(view agent.View) (all []Remote) {
		for _, node := range slices.Sorted(maps.Keys(view.Inventories)) {
			if node == l.Cluster.Self {
				continue
			}
			for _, v := range view.FindLocal(node, name) {
				all = append(all, Remote{v, node})
			}
		}
		return all
	})
	return all
}

// Answers reports whether a member's management answers.
func (l *Locator) Answers(ctx context.Context, node string) bool {
	_, err := l.ask(ctx, node, vmid.New())
	return err == nil
}

// Receiver returns another member to which a VM is migrating, or "" if none of those that answer says so.
func (l *Locator) Receiver(ctx context.Context, id vmid.ID) string {
	get := func(ctx context.Context, api peers.API) (v1.VM, error) { return api.VMs().Get(ctx, id.Selector()) }
	for a := range peers.AskAll(ctx, l.Cluster, l.Cluster.SystemUser(), get) {
		if a.Err == nil && a.Value.Incoming {
			return a.Node
		}
	}
	return ""
}

// ask asks a member whether it has a VM.
func (l *Locator) ask(ctx context.Context, node string, id vmid.ID) (v *v1.VM, err error) {
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	found, err := l.Cluster.Peers.API(l.Cluster.SystemUser(), node).VMs().Get(ctx, id.Selector())
	if err == nil {
		return &found, nil
	}
	if v1.CodeOf(err).Status() == errcode.NoVM.Status() {
		return nil, nil
	}
	return nil, err
}

// Describe describes a VM whose node does not answer, with its whole definition if this node can read that.
func (l *Locator) Describe(r Remote) v1.VMDetails {
	x := outlineOf(r.Node, r.LocalVM)
	d, invalid := l.Node.Config.Bundle().ParseVM([]byte(r.Definition))
	if invalid == nil {
		x.Definition = vms.Definition(d)
	} else { // it may name a pool of the lost node
		d = l.Node.Config.Bundle().SkimVM([]byte(r.Definition))
	}
	x.Status = x.CurrentStatus()
	details := vms.WithoutCounters(x)
	if r.Partial {
		details.Unrecoverable = "the cluster had no room for its definition"
	} else if d != nil {
		details.Unrecoverable = fault.Summary(l.Node.VMs.CheckPortable(d))
	}
	return details
}

// outlineOf describes an entry of an inventory without parsing its definition.
func outlineOf(node string, v *state.LocalVM) v1.VM {
	x := outline(v.Name, node, v.CPUs, v.Memory, v.Tags)
	x.Definition.Template = v.Template
	vms.Identify(&x, v.Identity)
	return x
}

// CheckNameFree fails if an HA VM, a VM of any member or a replica has a name. Every way of making or renaming a VM
// calls it, except that a restore and a promotion may take a replica's name.
//
// A member that is cut off may still give the name to a VM of its own. The two are then namesakes.
func (l *Locator) CheckNameFree(ctx context.Context, name string) error {
	if err := l.CheckNoVM(ctx, name); err != nil || !l.HasReplica(name) {
		return err
	}
	return errcode.Exists.New("there is a replica "+name+", whose promotion needs that name", "choose another name")
}

// CheckNoVM fails if an HA VM or a VM of any member has a name.
func (l *Locator) CheckNoVM(ctx context.Context, name string) error {
	if _, absent := l.Node.VMs.Identity(name); absent == nil {
		return fmt.Errorf("VM %s: %w", name, vm.ErrExists)
	}
	if node := l.holderOf(ctx, name); node != "" {
		return fmt.Errorf("VM %s: %w on the node %s", name, vm.ErrExists, node)
	}
	return nil
}

// holderOf returns another member that has a VM without HA of that name, or "".
func (l *Locator) holderOf(ctx context.Context, name string) string {
	if !l.Node.VMs.HasIDs() {
		return l.holderByAsking(ctx, name)
	}
	for _, r := range l.Remote(name) {
		// The VM may have been deleted or renamed a moment ago.
		if v, silent := l.ask(ctx, r.Node, r.Identity.ID()); silent != nil || v != nil && v.Name == name {
			return r.Node
		}
	}
	return ""
}

// holderByAsking is holderOf for a cluster without inventories.
func (l *Locator) holderByAsking(ctx context.Context, name string) string {
	system := l.Cluster.SystemUser()
	recorded := l.recordedOn(system, name)
	for a := range peers.AskAll(ctx, l.Cluster, system, func(ctx context.Context, api peers.API) (v1.VM, error) { return api.VMs().Get(ctx, name) }) {
		if a.Err == nil || recorded[a.Node] && v1.CodeOf(a.Err).Status() != errcode.NoVM.Status() {
			return a.Node
		}
	}
	return ""
}
