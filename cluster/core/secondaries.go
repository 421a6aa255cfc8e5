package core

import (
	"cmp"
	"slices"
	"time"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

const (
	// secondaryInterval is how often the leader looks at the secondaries.
	secondaryInterval = 200 * time.Millisecond
	// formerPrimaryBackoff keeps the next secondary from the node that a VM has just left. After a takeover that
	// is not yet known to be down.
	formerPrimaryBackoff = 3 * time.Second
	// failureMemory is how long after its backoff a failed secondary still lengthens the next one.
	failureMemory = 10 * time.Minute
)

// secondaryScheduler gives each fault-tolerant VM one secondary. It replaces one by adding the next first.
// Whether a node has the VM's CPU features, networks and volumes is found by the precheck of the primary,
// which drops the secondary if not.
type secondaryScheduler struct {
	next     Time
	pending  []state.SecondaryChange       // proposed, and not yet applied
	failures map[string]*secondaryFailures // by VM
}

// secondaryFailures are the recent ones of a VM.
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
	for _, x := range q.plan(c.state, l.schedulable, c.now) {
		if c.node.Propose((&state.Change{Secondary: &x}).Encode()) == nil {
			q.pending = append(q.pending, x)
		}
	}
}

// applied ends a pending change, and the backoff of a VM or node that has changed.
func (q *secondaryScheduler) applied(change *state.Change) {
	switch {
	case change.Secondary != nil:
		q.pending = slices.DeleteFunc(q.pending, func(x state.SecondaryChange) bool { return x == *change.Secondary })
	case change.Define != nil:
		delete(q.failures, change.Define.Name)
	case change.Delete != nil:
		delete(q.failures, change.Delete.VM)
	case change.Register != nil:
		for _, f := range q.failures {
			delete(f.order, change.Register.Name)
		}
	}
}

// plan returns the next change for each VM that needs one.
func (q *secondaryScheduler) plan(s *state.State, up func(node string) bool, now Time) (all []state.SecondaryChange) {
	if s.Policy.Shutdown != nil || s.Suspension.Active() {
		return nil
	}
	var vms []*state.VM
	for _, v := range s.VMs {
		if v.FaultTolerant && v.On && v.Owner != "" && up(v.Owner) && v.Successor().ID == 0 {
			vms = append(vms, v)
		}
	}
	slices.SortFunc(vms, func(a, b *state.VM) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name, b.Name))
	})
	var nodes []*place.Node
	for _, v := range vms {
		failed := q.failuresOf(v, now)
		if id := surplus(s, v); id != 0 {
			all = append(all, state.SecondaryChange{Op: state.DropSecondary, VM: v.Name, Epoch: v.Epoch, ID: id})
		}
		if len(v.Secondaries) > 1 || len(v.Secondaries) == 1 && wellPlaced(s, v, v.Secondaries[0]) {
			continue
		}
		if nodes == nil {
			nodes = roomForSecondaries(s, up)
		}
		candidates := slices.DeleteFunc(secondaryCandidates(nodes, v, s.Members[v.Owner].Site), func(n *place.Node) bool {
			return failed.order[n.Name] != 0 && now < failed.next
		})
		if to := placeSecondary(candidates, v, s.Storage.Hosts(), failed.order); to != "" {
			all = append(all, state.SecondaryChange{Op: state.AddSecondary, VM: v.Name, Epoch: v.Epoch, Node: to})
		}
	}
	return all
}

// failuresOf brings the backoff of a VM up to date.
func (q *secondaryScheduler) failuresOf(v *state.VM, now Time) refusals {
	f := q.failures[v.Name]
	if f == nil {
		f = new(secondaryFailures)
		if q.failures == nil {
			q.failures = map[string]*secondaryFailures{}
		}
		q.failures[v.Name] = f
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

// surplus returns the ID of a secondary that another has replaced, or 0.
func surplus(s *state.State, v *state.VM) uint64 {
	if len(v.Secondaries) < 2 {
		return 0
	}
	drop, keep := v.Secondaries[0], v.Secondaries[1]
	if wellPlaced(s, v, drop) && !wellPlaced(s, v, keep) {
		drop, keep = keep, drop
	}
	if !keep.Protected {
		return 0
	}
	return drop.ID
}

// wellPlaced reports whether a secondary can stay. Any other stays only while there is no better node.
func wellPlaced(s *state.State, v *state.VM, x state.Secondary) bool {
	m := s.Members[x.Node]
	return m != nil && !m.Maintenance && SitesSuit(v, s.Members[v.Owner].Site, m.Site)
}
