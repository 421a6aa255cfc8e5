package snapshots

import (
	"encoding/json"
	"slices"
	"time"

	v1 "ringo/api/v1"
	"ringo/control/replicated"
	"ringo/internal/vmid"
)

// The tree of a VM's snapshots is not stored. It follows from their times and from the VM's reverts: a snapshot stems
// from the one that was taken or reverted to last before it. So taking and deleting write nothing, and the children of a
// deleted snapshot pass to its parent.

// maxJumps bounds a VM's record. Beyond it, the oldest branches look like one line.
const maxJumps = 64

// reverts is the record of a VM.
type reverts struct {
	// Snapshot and Time describe the last revert, as release 0.4 reads and writes it.
	Snapshot string    `json:"snapshot"`
	Time     time.Time `json:"time"`
	Jumps    []jump    `json:"jumps,omitempty"` // the oldest first
}

// jump is a revert.
type jump struct {
	At time.Time `json:"at"`
	To time.Time `json:"to"` // when its snapshot was taken
}

// keysOf returns the keys under which a VM may have records. A new record gets the first. The second is for a record
// from before the VM had an ID.
func (s *Manager) keysOf(vm string) []string {
	identity, _ := s.Node.VMs.Identity(vm) // the snapshots of a deleted VM go by its name
	return keysOf(vm, identity)
}

func keysOf(vm string, identity vmid.Identity) []string {
	keys := []string{vmid.Ref{ID: identity.ID(), Name: vm}.Key()}
	if claimed := identity.Claim().Name; claimed != "" {
		keys = append(keys, claimed)
	}
	return keys
}

func (s *Manager) revertsOf(keys ...string) (r reverts, ok bool) {
	for i := 0; s.tables != nil && i < len(keys) && !ok; i++ {
		r, ok = replicated.Decode[reverts](s.tables.Reverts, keys[i])
	}
	return r, ok
}

func (s *Manager) putReverts(key string, r reverts) {
	if s.tables != nil {
		text, _ := json.Marshal(r)
		_ = s.tables.Reverts.SetLater(key, text) // if the tables are full, only the tree is wrong
	}
}

// noteRevert records that a VM was reverted to the snapshot with a stored name.
func (s *Manager) noteRevert(vmName, stored string) {
	all, _ := s.List(vmName) // the VM may be deleted by now
	i := slices.IndexFunc(all, func(x v1.Snapshot) bool { return storedName(&x) == stored })
	if i < 0 {
		return
	}
	keys, now := s.keysOf(vmName), time.Now()
	r, _ := s.revertsOf(keys...)
	jumps := neededJumps(all, append(r.jumps(all), jump{now, all[i].Made}))
	s.putReverts(keys[0], reverts{stored, now, jumps[max(len(jumps)-maxJumps, 0):]})
}

func storedName(x *v1.Snapshot) string {
	if x.StoredAs != "" {
		return x.StoredAs
	}
	return x.Name
}

// jumps returns the reverts of a record. One of release 0.4 has only the last, by the name of its snapshot.
func (r *reverts) jumps(all []v1.Snapshot) []jump {
	i := slices.IndexFunc(all, func(x v1.Snapshot) bool { return storedName(&x) == r.Snapshot && !x.Made.After(r.Time) })
	switch {
	case len(r.Jumps) > 0 || r.Time.IsZero():
		return r.Jumps
	case i < 0:
		return []jump{{At: r.Time}}
	}
	return []jump{{r.Time, all[i].Made}}
}

// neededJumps drops the reverts that the tree no longer depends on. One is needed if, before the next one, a snapshot was
// taken that still exists or that a needed revert has gone to.
func neededJumps(all []v1.Snapshot, jumps []jump) (needed []jump) {
	var moments []time.Time
	for _, x := range all {
		moments = append(moments, x.Made)
	}
	for i, j := range slices.Backward(jumps) {
		follows := func(t time.Time) bool { return t.After(j.At) && !t.After(jumps[i+1].At) }
		if i == len(jumps)-1 || slices.ContainsFunc(moments, follows) {
			needed = append(needed, j)
			moments = append(moments, j.To)
		}
	}
	slices.Reverse(needed)
	return needed
}

// drawTree sets StemsFrom and Parent. all has the oldest first.
func drawTree(all []v1.Snapshot, jumps []jump) {
	for i := range all {
		if parent := stemOf(all[:i], jumps, all[i].Made); parent != nil && !all[i].Backup {
			all[i].StemsFrom = parent.Name
		}
	}
	endOfTime := time.Unix(1<<40, 0) // another node's clock may be ahead
	if current := stemOf(all, jumps, endOfTime); current != nil {
		current.Parent = true
	}
}

// stemOf returns the snapshot from which the VM's state at a moment stems, or nil.
func stemOf(all []v1.Snapshot, jumps []jump, moment time.Time) *v1.Snapshot {
	last := lastTaken(all, moment)
	for _, j := range slices.Backward(jumps) {
		if !j.At.Before(moment) {
			continue
		}
		if last != nil && last.Made.After(j.At) {
			break
		}
		moment = j.To
		last = lastTaken(all, moment)
	}
	return last
}

// lastTaken returns the last snapshot up to a moment to which the VM can be reverted, or nil.
func lastTaken(all []v1.Snapshot, moment time.Time) *v1.Snapshot {
	for i, x := range slices.Backward(all) {
		if !x.Backup && !x.Made.After(moment) {
			return &all[i]
		}
	}
	return nil
}

// Forget drops the records of a VM that is deleted, or has no snapshots any more.
func (s *Manager) Forget(vmName string, identity vmid.Identity) {
	if s.tables == nil {
		return
	}
	for _, table := range []replicated.Table{s.tables.Reverts, s.tables.Labels} {
		for _, key := range keysOf(vmName, identity) {
			if _, exists := table.Get(key); exists {
				table.DeleteLater(key)
			}
		}
	}
}

// Renamed moves the record of reverts to the new name of a VM that has no ID. Such a VM has no labels.
func (s *Manager) Renamed(from, to string) {
	s.Forget(to, "")
	if r, ok := s.revertsOf(from); ok {
		s.putReverts(to, r)
		s.Forget(from, "")
	}
}
