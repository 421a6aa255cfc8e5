package snapshots

import (
	"encoding/json"
	"slices"
	"time"

	v1 "ringo/api/v1"
	"ringo/control/replicated"
)

// reverts remembers each VM's last revert, which tells from which snapshot its state stems.
type reverts struct {
	table *replicated.Table // by VM; nil on a node without an API
}

type revert struct {
	Snapshot string    `json:"snapshot"`
	Time     time.Time `json:"time"`
}

func (r *reverts) note(vm, snapshot string) { r.put(vm, revert{snapshot, time.Now()}) }

func (r *reverts) put(vm string, x revert) {
	if t := r.table; t != nil {
		text, _ := json.Marshal(x)
		_ = t.SetLater(vm, text) // if the tables are full, only the mark is wrong
	}
}

func (r *reverts) last(vm string) (x revert, ok bool) {
	if t := r.table; t != nil {
		return replicated.Decode[revert](*t, vm)
	}
	return x, false
}

func (r *reverts) forget(vm string) {
	if _, ok := r.last(vm); ok {
		r.table.DeleteLater(vm)
	}
}

// Renamed moves the record of a VM's last revert to the VM's new name.
func (s *Manager) Renamed(from, to string) {
	r := &s.reverts
	r.forget(to)
	if x, ok := r.last(from); ok {
		r.put(to, x)
		r.forget(from)
	}
}

// markParent marks the snapshot that was taken or reverted to last, if it still exists. all has the oldest first.
func (r *reverts) markParent(vm string, all []v1.Snapshot) {
	last, _ := r.last(vm)
	for i, s := range slices.Backward(all) {
		if !s.Backup && (s.Made.After(last.Time) || s.Name == last.Snapshot) {
			all[i].Parent = true
			return
		}
	}
}
