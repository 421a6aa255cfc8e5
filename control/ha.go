package control

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/node/log"
	"ringo/node/vm"
)

const (
	// placementTimeout is how long the cluster may take to find a node for a VM.
	placementTimeout = 5 * time.Second
)

// HA hands VMs over to the cluster and back, and has the cluster start and stop them.
type HA struct {
	*env
	vms      *VMs
	overview *Overview
}

// Protect makes a stopped VM an HA VM.
func (h *HA) Protect(ctx context.Context, name string, p v1.Protect, pre version.Precondition) (v1.VM, error) {
	m, err := h.membership()
	if err != nil {
		return v1.VM{}, err
	}
	defer h.local.lockVM(name)()
	v, err := h.vms.checked(name, pre)
	if err != nil {
		return v1.VM{}, err
	}
	if v.IsHA() {
		return v1.VM{}, fault.New(fault.Conflict, "the cluster has the VM "+name+" already", "")
	}
	if vm.IsOn(v.Status().State) {
		return v1.VM{}, fault.New(fault.Conflict, "the VM "+name+" is on", "shut it down first; the cluster then starts it")
	}
	if why := h.node.Config.WouldReturn(name); why != "" {
		return v1.VM{}, fault.New(fault.Conflict, "the VM "+name+" cannot be protected: "+why, "")
	}
	if node := h.runsElsewhere(ctx, name); node != "" {
		return v1.VM{}, fault.New(fault.Conflict, "the node "+node+" runs a VM of its own with the name "+name, "rename one of the two")
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	rules, err := withProtection(state.VM{Name: name}, p)
	if err == nil {
		err = m.Protect(ctx, rules)
	}
	if err != nil {
		return v1.VM{}, err
	}
	return h.vms.Find(name)
}

// runsElsewhere names another node on which a local VM of a name is on. One that does not answer reports
// such a VM itself, when it is back.
func (h *HA) runsElsewhere(ctx context.Context, name string) string {
	all, _ := h.remoteVMs(ctx)
	for _, v := range all {
		if v.Name == name && (v.State == v1.StateRunning || v.State == v1.StatePaused) {
			return v.node
		}
	}
	return ""
}

// Unprotect makes a stopped HA VM this node's own.
func (h *HA) Unprotect(ctx context.Context, name string, pre version.Precondition) (v1.VM, error) {
	m, err := h.membership()
	if err != nil {
		return v1.VM{}, err
	}
	defer h.local.lockVM(name)()
	v := m.VM(name) // before the precondition, so that a later change makes Delete fail
	x, err := h.vms.unassigned(name)
	if err != nil {
		if v, no := h.node.VMs.Find(name); no == nil && v.IsHA() {
			err = fault.New(fault.Conflict, "the VM "+name+" is on", "stop it first")
		}
		return v1.VM{}, err
	}
	if err := pre.Check(x.Version); err != nil {
		return v1.VM{}, err
	}
	if v == nil {
		return v1.VM{}, fmt.Errorf("%w: VM %q has only now come to the cluster", state.ErrStale, name)
	}
	if err := h.checkBound(v); err != nil {
		return v1.VM{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := m.Unprotect(ctx, *v); err != nil {
		return v1.VM{}, err
	}
	own, err := h.node.VMs.Find(name)
	if err != nil {
		return v1.VM{}, err
	}
	return h.vms.describe(own), nil
}

// setRunning has the cluster start or stop an HA VM, wherever it is.
func (h *HA) setRunning(ctx context.Context, u User, name string, on bool) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := h.member.SetPower(ctx, name, on); err != nil || !on {
		return err
	}
	for end := time.Now().Add(placementTimeout); ; time.Sleep(20 * time.Millisecond) {
		if v := h.member.VM(name); v == nil || v.Owner != "" {
			return nil
		}
		if time.Now().After(end) {
			c, _ := h.overview.Get(ctx, u)
			return fault.New(fault.Conflict, strings.TrimSuffix("no node that is up has room for the VM "+name+"; it "+h.whyUnplaced(name, c.Members), "; it "), "it starts as soon as one has; to give that up, stop it")
		}
	}
}

// whyUnplaced returns why an HA VM that should run has no node; "" if it is about to get one.
func (e *env) whyUnplaced(name string, members []v1.Member) (why string) {
	_ = e.member.View(func(v agent.View) {
		if v.State == nil || v.VMs[name] == nil || !v.VMs[name].On || v.VMs[name].Owner != "" {
			return
		}
		why = core.WhyUnschedulable(v.State, v.VMs[name], func(node string) bool {
			return !slices.ContainsFunc(members, func(m v1.Member) bool { return m.Name == node && m.Problem != "" })
		})
	})
	if why != "" {
		why = "finds no node: " + log.Printable(why)
	}
	return why
}
