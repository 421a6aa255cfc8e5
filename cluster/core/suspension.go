package core

import (
	"slices"
	"time"

	"ringo/cluster/core/state"
)

// countdownInterval is how often the leader commits the remaining time of a suspension, for members that restart.
const countdownInterval = 10 * time.Second

// suspensionState converts the durations of state.Suspension to this node's clock. They count from a commit whose time
// this node does not know. But that commit came after the node sent the request for its last lease in use, and before
// the node applied the change. The VMs' deadline counts from the earlier bound, and the leader's countdown from the
// later one, so both err on the safe side.
type suspensionState struct {
	serial       uint64
	applied      Time // when this node applied serial
	end          Time // the VMs may run until then without a lease
	nextProposal Time
}

// runUntil returns the deadline of this node's VMs.
func (c *Core) runUntil() Time { return max(c.lease.end, c.suspension.end) }

// follow adjusts the VMs' deadline after a change of the state.
func (h *suspensionState) follow(c *Core) {
	s, before := c.state.Suspension, c.runUntil()
	if s.Serial <= h.serial { // a node that rejoins applies entries again
		return
	}
	h.serial, h.applied, h.nextProposal = s.Serial, c.now, c.now
	if s.Left == 0 {
		h.end = 0
	} else if c.lease.end != 0 && c.Registered() != nil {
		h.end = max(h.end, c.lease.usedSent+s.Left)
	}
	if until := c.runUntil(); until != before {
		c.command(Command{Kind: Extend, Until: until})
	}
}

// tick confirms the end of a suspension, and on the leader counts it down.
func (h *suspensionState) tick(c *Core) {
	if c.state == nil || !c.state.Suspension.Active() || c.now < h.nextProposal {
		return
	}
	s, elapsed := c.state.Suspension, c.now-h.applied
	change := &state.Suspend{Serial: s.Serial}
	switch {
	case slices.Contains(s.Awaited, c.o.Name) && c.Registered() != nil:
		change.Node, change.Boot = c.o.Name, c.o.Boot
	case c.leaderReady() && (elapsed >= min(s.Wait, countdownInterval) || s.Left > 0 && elapsed >= s.Left):
		change.Elapsed = elapsed
	default:
		return
	}
	h.nextProposal = c.now + resendInterval
	c.propose(&state.Change{Suspend: change})
}

// SuspensionAge returns how long ago this node applied the last change of the state's Suspension.
func (c *Core) SuspensionAge() time.Duration { return c.now - c.suspension.applied }

// MayRun reports whether this node's running VMs may continue: it has a lease, or HA is suspended.
func (c *Core) MayRun() bool { return c.now < c.runUntil() }
