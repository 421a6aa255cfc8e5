package core

import (
	"cmp"
	"slices"
	"time"

	"ringo/cluster/core/state"
)

const (
	// secondaryInterval is how often the leader looks at the secondaries.
	secondaryInterval = 200 * time.Millisecond
	// formerPrimaryBackoff is how long the node that a VM has just left gets no secondary of it. Right after a
	// takeover, the leader does not know yet that this node is down.
	formerPrimaryBackoff = 3 * time.Second
	// failureMemory is how long after the end of its backoff a failure still lengthens the next backoff.
	failureMemory = 10 * time.Minute
)

// secondaryScheduler is the leader's part in giving each fault-tolerant VM one secondary. It proposes the changes of a
// secondaryPlanner, and backs off from nodes on which a secondary has failed.
//
// It does not know whether a node has the VM's CPU features, networks and volumes. The primary's precheck finds that
// out, and drops the secondary if not.
type secondaryScheduler struct {
	next     Time
	pending  []state.SecondaryChange       // proposed, and not yet applied
	failures map[string]*secondaryFailures // by VM

	vms      []*state.VM // the fault-tolerant ones
	listedAt uint64      // the Core's vmVersion of vms
}

// secondaryFailures records the recent failures of one VM's secondaries.
type secondaryFailures struct {
	refusals
	last  uint64 // the ID of the last secondary that was counted
	owner string
}

func (l *leaderState) assignSecondaries(c *Core) {
	q := &l.secondaries
	if l.assigning || len(q.pending) > 0 || c.now < q.next {
		return
	}
	q.next = c.now + secondaryInterval
	if q.listedAt != c.vmVersion {
		q.vms, q.listedAt = faultTolerantVMs(c.state), c.vmVersion
	}
	for _, x := range q.plan(c.state, q.vms, l.schedulable, c.now) {
		if c.node.Propose((&state.Change{Secondary: &x}).Encode()) == nil {
			q.pending = append(q.pending, x)
		}
	}
}

// applied removes a change from the pending ones. A VM that was redefined, or a node that has restarted, also loses its
// backoff.
func (q *secondaryScheduler) applied(change *state.Change) {
	switch {
	case change.Secondary != nil:
		q.pending = slices.DeleteFunc(q.pending, func(x state.SecondaryChange) bool { return x == *change.Secondary })
	case change.Define != nil:
		delete(q.failures, change.Define.Key())
	case change.Delete != nil:
		delete(q.failures, change.Delete.VM)
	case change.Register != nil:
		for _, f := range q.failures {
			delete(f.order, change.Register.Name)
		}
	}
}

// faultTolerantVMs returns the VMs that ask for a secondary, in the order in which they get room.
func faultTolerantVMs(s *state.State) (vms []*state.VM) {
	for _, v := range s.VMs {
		if v.FaultTolerant {
			vms = append(vms, v)
		}
	}
	slices.SortFunc(vms, func(a, b *state.VM) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name, b.Name))
	})
	return vms
}

// plan returns the next change for each of the fault-tolerant VMs that needs one.
func (q *secondaryScheduler) plan(s *state.State, vms []*state.VM, up func(node string) bool, now Time) (all []state.SecondaryChange) {
	if s.Policy.Shutdown != nil || s.Suspension.Active() {
		return nil
	}
	planner := secondaryPlanner{state: s, up: up}
	for _, v := range vms {
		if !v.On || v.Owner == "" || !up(v.Owner) {
			continue
		}
		failed := q.failuresOf(v, now)
		inBackoff := func(node string) bool { return failed.order[node] != 0 && now < failed.next }
		if change, _ := planner.next(v, inBackoff, failed.order); change.Op != "" {
			all = append(all, change)
		}
	}
	return all
}

// failuresOf brings the backoff of a VM up to date.
func (q *secondaryScheduler) failuresOf(v *state.VM, now Time) refusals {
	f := q.failures[v.Key()]
	if f == nil {
		f = new(secondaryFailures)
		if q.failures == nil {
			q.failures = map[string]*secondaryFailures{}
		}
		q.failures[v.Key()] = f
	}
	if now > f.next+failureMemory {
		f.refusals = refusals{}
	}
	if f.owner != v.Owner && f.owner != "" && v.Promoted != 0 {
		f.refusals = refusals{count: 1, next: now + formerPrimaryBackoff, order: map[string]int{f.owner: 1}}
	}
	f.owner = v.Owner
	if v.Dropped.ID != 0 && v.Dropped.ID != f.last {
		f.last = v.Dropped.ID
		f.record(v.Dropped.Node, now)
	}
	return f.refusals
}
