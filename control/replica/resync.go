package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/node/snapshot"
)

// Without a common snapshot, nothing proves that the source's disks descend from the replica's: they could be
// empty volumes with the old names. Syncs therefore stop until an administrator confirms a full copy.

// Resync starts a task that syncs a replica, even if that overwrites disks which share no snapshot with the
// source.
func (m *Manager) Resync(user, name string) (*task.Task, error) {
	return m.start(user, name, "resync", waiting, func(ctx context.Context, d *definition, t *task.Task) error {
		notes, err := m.lockAndSync(ctx, d, true, t.Progress)
		t.SetResult(notes...)
		return err
	})
}

// noBaseError stops a sync that needs an administrator's confirmation.
type noBaseError struct{ error }

func (e *noBaseError) Unwrap() error { return e.error }

func isNoBase(err error) bool {
	_, is := errors.AsType[*noBaseError](err)
	return is
}

func (s *syncing) errNoBase(why string) error {
	return &noBaseError{errcode.Conflict.Suggest(why+", so its data may be lost; the replica stays as it is",
		remedy.ResyncOrPromote.For(s.Name))}
}

// needsBase reports whether a sync must be incremental.
func (s *syncing) needsBase() bool {
	return !s.confirmed && s.complete != nil && s.complete.Snapshot.Name != ""
}

// checkBase fails if the source has lost the snapshot of the last sync.
func (s *syncing) checkBase(at v1.ExportSource) error {
	if s.needsBase() && !slices.Contains(at.Snapshots, s.complete.Snapshot) {
		return s.errNoBase("the source no longer has the snapshot of the last sync")
	}
	return nil
}

// checkDiskBases fails if the source cannot compare a disk with the last sync's snapshot of that disk, for example
// after it lost one of several pools.
func (s *syncing) checkDiskBases(e *v1.Export) error {
	for _, k := range e.Disks {
		known := s.complete.findDisk(func(o disk) bool { return o.Source == k.Source }) != nil
		if s.needsBase() && known && k.Extent == 0 && k.NoChanges != snapshot.NoSnapshots && k.NoChanges != snapshot.IsQcow2 {
			return s.errNoBase(fmt.Sprintf("the source cannot compare disk %d, %s, with the last sync (%s)", k.Number, s.source.quote(k.Source), s.source.quote(k.NoChanges)))
		}
	}
	return nil
}
