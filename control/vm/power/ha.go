package power

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/hv"
	"ringo/internal/wait"
	"ringo/node/vm"
)

const (
	// placementTimeout is how long the cluster may take to find a node for a VM.
	placementTimeout = 5 * time.Second
	// retryTimeout is how long it may take to try a VM again whose start has failed.
	retryTimeout = 15 * time.Second
	// retryInterval is how often the VM's node is asked meanwhile.
	retryInterval = 200 * time.Millisecond
)

const keepsTrying = "fix that; the cluster keeps trying until you stop the VM"

// setRunning has the cluster start or stop an HA VM, wherever it is.
func (s *Manager) setRunning(ctx context.Context, u users.User, name string, on bool) error {
	before := s.Cluster.Member.VM(name)
	commit, cancel := context.WithTimeout(ctx, peers.CommitTimeout)
	defer cancel()
	if err := s.Cluster.Member.SetPower(commit, name, on); err != nil || !on {
		return err
	}
	if before != nil && before.IsRefused() {
		return s.awaitRetry(ctx, u, before)
	}
	// The wait outlasts ctx, because its end must not read as a lack of room.
	placing, cancel := context.WithTimeout(context.WithoutCancel(ctx), placementTimeout)
	defer cancel()
	err := s.Cluster.Member.Await(placing, func(view agent.View) bool {
		v := view.Named(name)
		return v == nil || v.Owner != ""
	})
	if v := s.Cluster.Member.VM(name); err != nil && v != nil && v.Owner == "" {
		return s.errUnplaced(ctx, u, v)
	}
	return nil
}

// awaitRetry waits for the outcome of another try of a VM that nodes have refused. That the VM gets a node is not
// enough here, because the cause of the refusals may still be there.
func (s *Manager) awaitRetry(ctx context.Context, u users.User, before *state.VM) error {
	name := before.Name
	for end := time.Now().Add(retryTimeout); wait.Sleep(ctx, retryInterval); {
		v, late := s.Cluster.Member.VM(name), time.Now().After(end)
		switch {
		case v == nil || !v.On: // deleted or stopped meanwhile
			return nil
		case v.Owner == "" && late:
			return s.errUnplaced(ctx, u, v)
		case v.IsRefused() && v.Version > before.Version && s.Cluster.WhyUnplaced(name, nil) != "":
			return s.errUnplaced(ctx, u, v)
		case v.Owner == "":
			continue
		}
		x, err := s.askOwner(ctx, v)
		switch {
		case err == nil && (x.State == v1.StateRunning || x.State == v1.StatePaused):
			return nil
		case err == nil && x.Failure != "":
			return errcode.Conflict.New("the VM "+name+" does not start on node "+v.Owner+": "+x.Failure, keepsTrying)
		case late:
			return errcode.Timeout.New("node "+v.Owner+" is trying the VM "+name+" again, and has not started it yet", "look at the VM in a moment")
		}
	}
	return ctx.Err()
}

// askOwner returns an HA VM as its node describes it.
func (s *Manager) askOwner(ctx context.Context, v *state.VM) (v1.VM, error) {
	if v.Owner == s.Cluster.Self {
		return s.VMs.Find(v.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	return s.Cluster.Peers.API(s.Cluster.SystemUser(), v.Owner).VMs().Get(ctx, v.Name)
}

// errUnplaced says why an HA VM that should run has no node.
func (s *Manager) errUnplaced(ctx context.Context, u users.User, v *state.VM) error {
	c, _ := s.Overview.Get(ctx, u) // without it, all nodes count as up
	why := s.Cluster.WhyUnplaced(v.Name, c.Members)
	switch {
	case v.IsRefused() && why != "":
		return errcode.Conflict.New("the VM "+v.Name+" does not start; it "+why, keepsTrying)
	case v.IsRefused():
		return errcode.Conflict.New("the VM "+v.Name+" does not start", keepsTrying)
	}
	return errcode.Conflict.New("the VM "+v.Name+" "+cmp.Or(why, "finds no node"), "it starts as soon as a node has room; to give that up, stop it")
}

// turnOff calls off, which turns a VM off. For an HA VM it then waits until the cluster has recorded that, because
// an earlier start would have no effect.
func (s *Manager) turnOff(ctx context.Context, v *vm.VM, off func() error) error {
	err := off()
	if err != nil || !v.IsHA() || v.Status().State == hv.StateCrashed {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.CommitTimeout)
	defer cancel()
	name := v.Name()
	err = s.Cluster.Member.AwaitVMs(ctx, func() bool {
		now, absent := s.Node.VMs.Find(name)
		ha := s.Cluster.Member.VM(name)
		recorded := ha == nil || !ha.On && ha.Owner == "" && absent != nil
		restarted := absent == nil && vm.IsOn(now.Status().State)
		return recorded || restarted
	})
	if err != nil && ctx.Err() != nil {
		return errcode.Timeout.New(fmt.Sprintf("the VM %s is off on this node, but the cluster has not recorded that, or has started it again", name), "look at its state")
	}
	return nil
}
