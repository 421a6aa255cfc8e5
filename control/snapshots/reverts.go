package snapshots

import (
	"encoding/json"
	"slices"
	"time"

	v1 "ringo/api/v1"
	"ringo/control/replicated"
	"ringo/internal/vmid"
)

// reverts remembers each VM's last revert, which tells from which snapshot its state stems.
type reverts struct {
	table *replicated.Table // by the keys of revertKeys; nil on a node without an API
}

type revert struct {
	Snapshot string    `json:"snapshot"`
	Time     time.Time `json:"time"`
}

// revertKeys returns the keys under which a VM's last revert may be recorded. A new record gets the first. The second
// is for a record from before the VM had an ID.
func (s *Manager) revertKeys(vm string) []string {
	identity, _ := s.Node.VMs.Identity(vm) // the snapshots of a deleted VM go by its name
	keys := []string{vmid.Ref{ID: identity.ID(), Name: vm}.Key()}
	if claimed := identity.Claim().Name; claimed != "" {
		keys = append(keys, claimed)
	}
	return keys
}

func (r *reverts) note(keys []string, snapshot string) { r.put(keys[0], revert{snapshot, time.Now()}) }

func (r *reverts) put(key string, x revert) {
	if t := r.table; t != nil {
		text, _ := json.Marshal(x)
		_ = t.SetLater(key, text) // if the tables are full, only the mark is wrong
	}
}

func (r *reverts) last(keys ...string) (x revert, ok bool) {
	t := r.table
	for i := 0; t != nil && i < len(keys) && !ok; i++ {
		x, ok = replicated.Decode[revert](*t, keys[i])
	}
	return x, ok
}

func (r *reverts) forget(keys ...string) {
	for _, key := range keys {
		if _, ok := r.last(key); ok {
			r.table.DeleteLater(key)
		}
	}
}

// Renamed moves the record of the last revert to the new name of a VM that has no ID.
func (s *Manager) Renamed(from, to string) {
	r := &s.reverts
	r.forget(to)
	if x, ok := r.last(from); ok {
		r.put(to, x)
		r.forget(from)
	}
}

// markParent marks the snapshot that was taken or reverted to last, if it still exists. all has the oldest first.
func (r *reverts) markParent(keys []string, all []v1.Snapshot) {
	last, _ := r.last(keys...)
	for i, s := range slices.Backward(all) {
		if !s.Backup && (s.Made.After(last.Time) || s.Name == last.Snapshot) {
			all[i].Parent = true
			return
		}
	}
}
