package exports

import (
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/node/snapshot"
)

// maxKeyedSnapshots is how many snapshots exports with keys may leave of one VM. Each key has two at most.
const maxKeyedSnapshots = 8

// Check validates a request for an export. A user with the role export may refer only to snapshots that belong to
// the key in the request.
func Check(u users.User, n v1.NewExport) error {
	if n.Owner != "" && n.Key != "" {
		return fault.Field("key", "it stands for an owner, so give only one of the two")
	}
	if wantsCheckpoint(n) && (n.Key == "" || n.Resume.Name != "") {
		return fault.Field("checkpoint", "it needs a key, and does not go with resume")
	}
	foreign := func(r v1.SnapshotRef) bool {
		return r.Name != "" && (n.Key == "" || !snapshot.BelongsTo(r.Name, n.Key))
	}
	if u.Role != v1.RoleAdminister && (n.Owner != "" || foreign(n.Base) || foreign(n.Resume)) {
		return errcode.Forbidden.New("the role export reaches only the snapshots of the key that it sends", "")
	}
	return nil
}

// ownerOf returns the owner of an export's snapshot, or "" if the snapshot ends with the export.
func ownerOf(n v1.NewExport) string {
	switch {
	case n.Key == "":
		return n.Owner
	case wantsCheckpoint(n):
		return snapshot.CheckpointOwnerOf(n.Key)
	}
	return snapshot.OwnerOf(n.Key)
}

// makeRoom deletes what failed exports of a key have left, and limits the snapshots of all keys.
func (s *Manager) makeRoom(vmName string, n v1.NewExport) error {
	if wantsCheckpoint(n) {
		return s.makeRoomForCheckpoint(vmName, n)
	}
	keep := []string{n.Base.Name, n.Resume.Name}
	failed := s.Node.Exports.PruneBases(vmName, n.Key, keep...)
	all, err := s.Node.Exports.Bases(vmName)
	all = slices.DeleteFunc(all, isCheckpoint)
	if err != nil || len(all) < maxKeyedSnapshots || n.Resume.Name != "" {
		return err
	}
	if failed != nil {
		return failed
	}
	return errcode.Conflict.Suggest(fmt.Sprintf("the VM %s has %d snapshots of replicas already", vmName, len(all)),
		remedy.DeleteReplicaSnapshots)
}

// Bases lists the snapshots that belong to a key. With b.Prune it first deletes the ones that b.Keep does not
// name.
func (s *Manager) Bases(vmName string, b v1.ExportBases) (x v1.ExportSource, err error) {
	vm := s.resolve(vmName)
	vmName = vm.Name
	defer s.Locks.Lock("export " + vm.Key())()
	if b.Prune {
		defer s.Events.Changed("volumes")
		owners := []string{snapshot.OwnerOf(b.Key), snapshot.CheckpointOwnerOf(b.Key)}
		if e := s.find(func(e *export) bool { return slices.Contains(owners, e.owner) && e.isOf(vm) }); e != nil && !slices.Contains(b.Keep, e.Snapshot.Name) {
			_ = s.end(e) // its client has given it up
		}
		if err := s.Node.Exports.PruneBases(vmName, b.Key, b.Keep...); err != nil {
			return x, err
		}
	}
	all, err := s.Node.Exports.Bases(vmName)
	x = v1.ExportSource{Snapshots: []v1.SnapshotRef{}, Running: s.VMs.IsRunning(vmName)}
	if identity, err := s.Node.VMs.Identity(vmName); err == nil {
		x.Identity = backup.IdentityOf(identity)
	}
	for _, base := range all {
		if snapshot.BelongsTo(base.Name, b.Key) {
			x.Snapshots = append(x.Snapshots, base.SnapshotRef)
		}
	}
	return x, err
}

// Yield ends the exports with keys that prevent a VM from starting. Their syncs or backups fail, and are retried later.
func (s *Manager) Yield(vmName string) {
	vm := s.resolve(vmName)
	for {
		e := s.find(func(e *export) bool { return e.keyed && e.Holds && e.isOf(vm) })
		if e == nil {
			return
		}
		_ = s.end(e) // nobody waits for its result
	}
}
