package core

import (
	"maps"
	"slices"

	"ringo/cluster/core/state"
)

// Kind is the type of a Command.
type Kind int

// Commands to this node's VMs. They are carried out in their order.
const (
	// Fence fences all earlier owners from the VM's LUNs. The answer is Fenced.
	Fence Kind = iota
	// Run lets a VM run until a deadline, at which it must stop without a further command. A VM
	// that is frozen here, or has arrived by live migration, resumes.
	Run
	// Extend moves the deadline of all VMs that got Run and no Halt. The end of a suspension moves it back.
	Extend
	// Halt destroys a VM and discards its memory. The answer is Halted.
	Halt
)

// Command is an instruction for this node's VMs.
type Command struct {
	Kind  Kind
	VM    string // its key
	Epoch uint64
	Until Time // by this node's clock
}

// phase is the progress of a localVM.
type phase int

const (
	unfenced phase = iota // fencing has failed
	fencing
	fenced
	running
	halting
)

// localVM is a VM that is on this node, or is being started here.
type localVM struct {
	epoch   uint64
	phase   phase
	refused bool // in this epoch
}

// localVMs starts and stops the VMs of this node as the cluster state and the lease demand.
type localVMs struct {
	byKey      map[string]*localVM
	owned      map[string]bool   // the keys of the VMs that the state gives to this node
	due        map[string]bool   // VMs that have yet to be reconciled
	endedEpoch map[string]uint64 // the last epoch in which each VM was halted or released here
}

func (c *Core) command(d Command) { c.out.Commands = append(c.out.Commands, d) }

// Owned yields the VMs that State gives to this node, in no order.
func (c *Core) Owned(yield func(*state.VM) bool) {
	for key := range c.vms.owned {
		if c.state != nil && !yield(c.state.VMs[key]) {
			return
		}
	}
}

// shouldRun reports whether this node should run a VM.
func (c *Core) shouldRun(v *state.VM) bool { return v != nil && v.On && v.Owner == c.o.Name }

// awaitsReturn reports whether this node is back from a shutdown of the cluster, which has not ended yet.
func (c *Core) awaitsReturn() bool {
	s := c.state.Policy.Shutdown
	return s != nil && !s.Stops(c.o.Name, c.o.Boot)
}

// reconcile brings a VM on this node in line with the cluster state.
func (l *localVMs) reconcile(c *Core, key string) {
	if c.state == nil {
		return
	}
	v, g := c.state.VMs[key], l.byKey[key]
	if v != nil && v.Owner == c.o.Name {
		l.owned[key] = true
	} else {
		delete(l.owned, key)
	}
	switch {
	case g == nil && c.shouldRun(v):
		if !c.Leased() || l.endedEpoch[key] == v.Epoch || c.awaitsReturn() {
			l.due[key] = true
			return
		}
		l.byKey[key] = &localVM{epoch: v.Epoch, phase: fencing}
		c.command(Command{Kind: Fence, VM: key, Epoch: v.Epoch})
	case g == nil && v != nil && v.Owner == c.o.Name:
		l.due[key] = true // turned off; its ownership has to be released
	case g == nil || g.phase == halting:
	case !c.shouldRun(v) || v.Epoch != g.epoch:
		// In another epoch another node may have run it, so the memory here is stale.
		g.phase = halting
		c.command(Command{Kind: Halt, VM: key, Epoch: g.epoch})
	case g.phase != fenced && g.phase != unfenced:
	case !c.Leased():
		l.due[key] = true
	case g.phase == unfenced:
		g.phase = fencing
		c.command(Command{Kind: Fence, VM: key, Epoch: g.epoch})
	default:
		g.phase = running
		c.command(Command{Kind: Run, VM: key, Epoch: g.epoch, Until: c.runUntil()})
	}
}

// reconcileAll reconciles every VM, after a snapshot was restored.
func (l *localVMs) reconcileAll(c *Core) {
	clear(l.owned)
	for _, key := range slices.Sorted(maps.Keys(l.byKey)) {
		l.reconcile(c, key)
	}
	for key, v := range c.state.VMs {
		if v.Owner == c.o.Name {
			l.owned[key], l.due[key] = true, true
		}
	}
}

// reconcileDue does the work that had to wait for a lease.
func (l *localVMs) reconcileDue(c *Core) {
	if len(l.due) == 0 {
		return
	}
	due := slices.Sorted(maps.Keys(l.due))
	clear(l.due)
	for _, key := range due {
		v := c.state.VMs[key]
		if l.byKey[key] != nil || v == nil || v.Owner != c.o.Name || v.On && l.endedEpoch[key] != v.Epoch {
			l.reconcile(c, key)
			continue
		}
		// Release the VM if it is off. A VM that was halted or released here starts only in a new epoch:
		// a handover of the old one may still be in flight, after which another node may start it at once.
		l.endedEpoch[key] = v.Epoch
		to := ""
		if v.On {
			to = c.o.Name
		}
		l.due[key] = true // until the log has it
		c.propose(&state.Change{Handover: &state.Handover{VM: key, Epoch: v.Epoch, To: to, From: c.o.Name}})
	}
}

// resumeAfterAbort handles an aborted live migration: the frozen VM resumes here with its memory,
// in a new epoch.
func (l *localVMs) resumeAfterAbort(c *Core, h *state.Handover) {
	if g := l.byKey[h.VM]; h.To == c.o.Name && g != nil && g.epoch == h.Epoch && g.phase == running {
		*g = localVM{epoch: c.state.VMs[h.VM].Epoch, phase: fencing}
		c.command(Command{Kind: Fence, VM: h.VM, Epoch: g.epoch})
	}
}

// Fenced answers Fence: ok means that no other node can write to the VM's LUNs any more. After a
// failure Fence is repeated a little later.
func (c *Core) Fenced(now Time, vm string, epoch uint64, ok bool) {
	c.now = now
	if g := c.vms.byKey[vm]; g != nil && g.epoch == epoch && g.phase == fencing {
		if ok {
			g.phase = fenced
			c.vms.reconcile(c, vm)
		} else {
			g.phase = unfenced
			c.vms.due[vm] = true
		}
	}
	c.advance()
}

// Halted answers Halt.
func (c *Core) Halted(now Time, vm string) {
	c.now = now
	if g := c.vms.byKey[vm]; g != nil && g.phase == halting {
		delete(c.vms.byKey, vm)
		c.vms.endedEpoch[vm] = g.epoch
		c.vms.reconcile(c, vm)
		if c.state != nil {
			c.vms.reconcileDue(c)
		}
	}
	c.advance()
}

// Ended reports that a guest has powered off. The VM then stays off, unless the cluster is shutting down.
func (c *Core) Ended(now Time, vm string, epoch uint64) {
	c.now = now
	if g := c.vms.byKey[vm]; g != nil && g.epoch == epoch && g.phase == running {
		off := c.state == nil || c.state.Policy.Shutdown == nil
		c.requests.submit(c, &state.Change{Handover: &state.Handover{VM: vm, Epoch: epoch, From: c.o.Name, Off: off}})
	}
	c.advance()
}

// Refuse reports that this node cannot run a VM assigned to it, and why. The VM goes to another
// node, or to this one again after a backoff if there is none.
func (c *Core) Refuse(now Time, vm string, epoch uint64, why string) {
	c.now = now
	if g := c.vms.byKey[vm]; g != nil && g.epoch == epoch && g.phase == running && !g.refused {
		g.refused = true
		c.requests.submit(c, &state.Change{Handover: &state.Handover{VM: vm, Epoch: epoch, From: c.o.Name, Why: why}})
	}
	c.advance()
}

// CommitMigration commits a live migration: the VM is frozen here, and the destination has all of
// its state. From now on only the log decides where it resumes, and Halt or Run follows. To abort,
// commit to this node itself. Done reports the result.
func (c *Core) CommitMigration(now Time, vm string, epoch uint64, to string) uint64 {
	c.now = now
	id := c.requests.submit(c, &state.Change{Handover: &state.Handover{VM: vm, Epoch: epoch, To: to, From: c.o.Name}})
	c.advance()
	return id
}
