package exports

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/node/snapshot"
)

// maxCheckpoints is how many checkpoints a VM may have, of all keys together. They are counted apart from the snapshots
// of replicas, so that abandoned ones cannot stop a sync.
const maxCheckpoints = 8

func wantsCheckpoint(n v1.NewExport) bool { return n.Checkpoint != v1.NewCheckpoint{} }

func isCheckpoint(b snapshot.Base) bool { return snapshot.IsCheckpoint(b.Name) }

// makeRoomForCheckpoint limits a VM's checkpoints.
//
// A client that names one of its checkpoints as the base has given up its others. One that names none may still need
// any of them if this backup fails, so none is deleted.
func (s *Manager) makeRoomForCheckpoint(vmName string, n v1.NewExport) error {
	all, err := s.Node.Exports.Bases(vmName)
	if err != nil {
		return err
	}
	var failed error
	if slices.ContainsFunc(all, func(b snapshot.Base) bool { return b.SnapshotRef == n.Base && snapshot.BelongsTo(b.Name, n.Key) }) {
		failed = s.Node.Exports.PruneBases(vmName, n.Key, n.Base.Name)
		if all, err = s.Node.Exports.Bases(vmName); err != nil {
			return err
		}
	}
	all = slices.DeleteFunc(all, func(b snapshot.Base) bool { return !isCheckpoint(b) })
	if len(all) < maxCheckpoints {
		return nil
	}
	full := errcode.Conflict.Suggest(fmt.Sprintf("the VM %s has %d checkpoints already", vmName, len(all)), remedy.DeleteOldCheckpoints.For(vmName))
	return cmp.Or(failed, error(full))
}
