package control

import (
	"fmt"
	"net/http"
	"slices"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/node/snapshot"
	"ringo/node/vm"
)

// maxKeyedSnapshots is how many snapshots exports with keys may leave of one VM. Each key has two at most.
const maxKeyedSnapshots = 8

// CheckExport keeps the role export to the snapshots of its key.
func CheckExport(u User, n v1.NewExport) error {
	if n.Owner != "" && n.Key != "" {
		return fault.Field("key", "it stands for an owner, so give only one of the two")
	}
	foreign := func(r v1.SnapshotRef) bool {
		return r.Name != "" && (n.Key == "" || !snapshot.BelongsTo(r.Name, n.Key))
	}
	if u.Role != v1.RoleAdminister && (n.Owner != "" || foreign(n.Base) || foreign(n.Resume)) {
		return fault.New(http.StatusForbidden, "the role export reaches only the snapshots of the key that it sends", "")
	}
	return nil
}

// makeRoom deletes what failed exports of a key have left, and limits the snapshots of all keys.
func (s *Exports) makeRoom(vmName string, n v1.NewExport) error {
	keep := []string{n.Base.Name, n.Resume.Name}
	failed := s.node.Snapshots.PruneBases(vmName, n.Key, keep...)
	all, err := s.node.Snapshots.Bases(vmName)
	if err != nil || len(all) < maxKeyedSnapshots || n.Resume.Name != "" {
		return err
	}
	if failed != nil {
		return failed
	}
	return fault.New(fault.Conflict, fmt.Sprintf("the VM %s has %d snapshots of replicas already", vmName, len(all)),
		"delete those of replicas that are gone, with ringoctl snapshot delete")
}

// Bases lists the snapshots of a key, after it has deleted those that are not to be kept.
func (s *Exports) Bases(vmName string, b v1.ExportBases) (x v1.ExportSource, err error) {
	defer s.local.locks.Lock("export " + vmName)()
	if b.Prune {
		defer s.local.Events.Changed("volumes")
		owner := snapshot.OwnerOf(b.Key)
		if e := s.find(func(e *export) bool { return e.owner == owner && e.VM.Name == vmName }); e != nil && !slices.Contains(b.Keep, e.Snapshot.Name) {
			_ = s.end(e) // its client has given it up
		}
		if err := s.node.Snapshots.PruneBases(vmName, b.Key, b.Keep...); err != nil {
			return x, err
		}
	}
	all, err := s.node.Snapshots.Bases(vmName)
	x = v1.ExportSource{Snapshots: []v1.SnapshotRef{}, Running: s.isRunning(vmName)}
	for _, base := range all {
		if snapshot.BelongsTo(base.Name, b.Key) {
			x.Snapshots = append(x.Snapshots, base.SnapshotRef)
		}
	}
	return x, err
}

// yield ends the exports of standbys that keep a VM from starting. Their syncs fail, and are repeated.
func (s *Exports) yield(vmName string) {
	for {
		e := s.find(func(e *export) bool { return e.keyed && e.Holds && e.VM.Name == vmName })
		if e == nil {
			return
		}
		_ = s.end(e) // nobody waits for its result
	}
}

// isRunning reports whether a VM is on here, or is an HA VM that is on anywhere or should be.
func (e *env) isRunning(name string) bool {
	v, err := e.node.VMs.Find(name)
	if err == nil {
		if s := v.Status(); vm.IsOn(s.State) || !s.RestartAt.IsZero() {
			return true
		}
	}
	if e.member == nil || err == nil && !v.IsHA() {
		return false
	}
	ha := e.member.VM(name)
	return ha != nil && ha.On
}
