package control

import (
	"context"
	"errors"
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
	// firstVersion is that of an HA VM that was never changed.
	firstVersion = 1
)

// HA hands VMs over to the cluster and back, and has the cluster start and stop them.
type HA struct {
	*env
	vms      *VMs
	overview *Overview
}

// Protect makes a stopped VM an HA VM. It stays the node's own until the cluster has committed that.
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
	text, _, err := h.node.VMs.Text(name)
	if err != nil {
		return v1.VM{}, err
	}
	x := state.VM{Name: name, Definition: string(text), Priority: p.Priority, AntiAffinity: p.Apart, Site: p.Site, Identity: h.node.Config.Store().Identity(name)}
	if x.NVRAM.Content, err = v.NVRAM().Get(); err != nil {
		return v1.VM{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := m.Define(ctx, x); err != nil {
		return v1.VM{}, err
	}
	if err := h.node.Editor.HandOver(name); err != nil {
		return v1.VM{}, errors.Join(err, m.Delete(ctx, name, firstVersion))
	}
	return h.vms.Find(name)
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
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if err := m.Delete(ctx, name, v.Version); err != nil {
		return v1.VM{}, err
	}
	if err := h.node.Editor.TakeOver(name, []byte(v.Definition), v.NVRAM.Content); err != nil {
		v.Version = 0
		return v1.VM{}, errors.Join(err, m.Define(ctx, *v)) // it stays the cluster's
	}
	own, err := h.node.VMs.Find(name)
	if err == nil {
		err = h.node.VMs.SetIdentity(name, v.Identity)
	}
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

// whyUnplaced says why an HA VM that should run has no node; "" if it is about to get one.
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
