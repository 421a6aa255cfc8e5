package catalog

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/internal/plural"
	"ringo/internal/release"
	"ringo/node/log"
)

// Catalog lists the VMs of which a target has backups.
func (s *Manager) Catalog(ctx context.Context, name string) (all []v1.BackedUp, err error) {
	err = s.query(ctx, name, func(ctx context.Context, t *Connection) error {
		summaries, err := t.Catalog(ctx)
		for _, x := range summaries {
			all = append(all, v1.BackedUp{Name: x.Name, Backups: x.Backups, Damaged: x.Damaged, Newest: x.Newest, Made: x.Made, Renamed: v1.NamesOf(x.Renamed...)})
		}
		return err
	})
	return all, err
}

// Backups lists the backups that a name stands for on the named target, oldest first. Backups with unreadable
// manifests precede the others.
func (s *Manager) Backups(ctx context.Context, name, vm string) (all []v1.Backup, err error) {
	bearer := s.bearer(ctx, vm)
	err = s.query(ctx, name, func(ctx context.Context, t *Connection) error {
		good, bad, err := t.listByName(ctx, bearer)
		for _, b := range bad {
			all = append(all, v1.Backup{ID: log.Printable(b.ID), Disks: []v1.BackupDisk{}, Error: fault.Summary(b.Err), Kept: b.Kept})
		}
		ids := backup.IDsOf(good)
		for _, b := range good {
			x := describeBackup(b)
			x.VMID = ids[b]
			if bearer.ID != "" && bearer.Owns(b) {
				x.VMID = bearer.ID
			}
			all = append(all, x)
		}
		return err
	})
	return all, err
}

// Select lists a VM's own readable backups for which wanted returns true, and sets their Target.
func (s *Manager) Select(ctx context.Context, name string, vm backup.Subject, wanted func(*backup.Backup) bool) (all []v1.Backup, err error) {
	err = s.query(ctx, name, func(ctx context.Context, t *Connection) error {
		good, _, err := t.List(ctx, vm.Names()...)
		for _, b := range good {
			if vm.Owns(b) && wanted(b) {
				x := describeBackup(b)
				x.Target, x.VMID = name, vm.ID
				all = append(all, x)
			}
		}
		return err
	})
	return all, err
}

func describeBackup(b *backup.Backup) v1.Backup {
	x := v1.Backup{ID: b.ID, Origin: b.Origin, Made: b.Made, Damage: log.Printable(b.Damage), Kept: b.Kept, Disks: []v1.BackupDisk{}}
	x.Notes = b.Notes // they were checked when they were read, and a client that edits them sends them back
	if b.VM == nil {
		x.Omitted = b.Settings.Omitted
		return x
	}
	x.VM, x.VMID = b.VMName(), b.VM.ID
	x.Omitted = b.VM.Omitted
	for _, d := range b.VM.Disks {
		x.Disks = append(x.Disks, v1.BackupDisk{Number: d.Number, Source: d.Source, Size: d.Size, Stored: d.Stored})
	}
	return x
}

// FindVM returns a backup by its ID, or the newest backup if id is only a VM's name. It fails if the backup holds
// settings instead of a VM.
func (s *Manager) FindVM(ctx context.Context, name, id string) (b *backup.Backup, err error) {
	var bearer backup.Subject
	if !strings.Contains(id, "/") {
		bearer = s.bearer(ctx, id)
	}
	err = s.query(ctx, name, func(ctx context.Context, t *Connection) (err error) {
		b, err = t.find(ctx, id, bearer)
		if err != nil || b.VM == nil || b.VM.ID != "" || !s.Node.VMs.HasIDs() {
			return err
		}
		all, _, err := t.List(ctx, b.Name)
		b.Identify(all)
		return err
	})
	if err == nil && b.VM == nil {
		return nil, errcode.Invalid.Suggest(b.ID+" has settings, and no VM", remedy.RestoreSettings)
	}
	return b, err
}

// StartDelete deletes a backup in a task, and frees the space that only it needs.
//
// breakHolds is for the holds of nodes that are gone. It is refused if a node that answers still restores the backup.
func (s *Manager) StartDelete(ctx context.Context, u users.User, name, vm, time string, breakHolds bool) (*task.Task, error) {
	id := vm + "/" + time
	if breakHolds {
		for _, v := range s.restoredFrom(ctx, name) {
			if v.Restore.Backup == id {
				return nil, errRestoring(v, "the backup "+id)
			}
		}
	}
	return s.Tasks.OfVM(vm).StartReserving(u.Name, "delete backup "+id, repository.PruneHeap, func(ctx context.Context, work *task.Task) error {
		t, err := s.Open(ctx, name, repository.Open)
		if err != nil {
			return Explain(name, err)
		}
		defer t.Close()
		done, err := t.Prune(ctx, vm, repository.PruneOptions{Delete: []string{id}, BreakHolds: breakHolds})
		if slices.Contains(done.Removed, id) {
			s.Scheduler.Deleted(name, id)
		}
		if done.Inspected {
			s.Scheduler.Inspected(name, vm, done.Damaged)
		}
		if err == nil && slices.Contains(done.Locked, id) {
			return errcode.Conflict.New("the backup "+id+" is locked", "wait for the end of its lock")
		}
		if err == nil && slices.Contains(done.Held, id) {
			err = repository.HeldError(id)
		}
		if len(done.Removed) > 0 {
			work.SetResult(fmt.Sprintf("%d MiB are freed", done.Freed>>20))
		}
		return Explain(name, err)
	})
}

// Keep protects a backup from pruning and deletion. If kept is false, it removes the protection.
func (s *Manager) Keep(ctx context.Context, name, id string, kept bool) (x v1.Backup, err error) {
	if err := s.Node.Level().Require(release.Level04, "keeping a backup"); err != nil && kept {
		return x, err
	}
	err = s.query(ctx, name, func(ctx context.Context, t *Connection) error {
		if err := t.Keep(ctx, id, kept); err != nil {
			return err
		}
		x = v1.Backup{ID: id, Kept: kept, Disks: []v1.BackupDisk{}}
		if b, err := t.Find(ctx, id); err == nil {
			x = describeBackup(b)
		} else {
			x.Error = fault.Summary(err)
		}
		return nil
	})
	return x, err
}

// StartVerify starts a task that reads back all data of one backup, or of all backups of a VM. The task fails if
// any of them is damaged.
func (s *Manager) StartVerify(u users.User, name, id string) (*task.Task, error) {
	vm, _, exact := strings.Cut(id, "/")
	if err := backup.CheckName(vm); err != nil {
		return nil, fault.Field("backup", "%v", err)
	}
	return s.Tasks.OfVM(vm).StartReserving(u.Name, "verify backup "+log.Printable(id), repository.ReaderHeap, func(ctx context.Context, work *task.Task) error {
		t, err := s.Open(ctx, name, repository.Open)
		if err != nil {
			return Explain(name, err)
		}
		defer t.Close()
		all, bad, err := s.listToVerify(ctx, t, id)
		if err != nil {
			return Explain(name, err)
		}
		count := len(all) + len(bad)
		failed, err := s.verify(ctx, name, t, all, bad, work.Progress)
		if err != nil {
			return Explain(name, err)
		}
		if !exact {
			s.Scheduler.Verified(name, idsOf(all))
		}
		if len(failed) > 0 {
			return errcode.Conflict.Suggest(fmt.Sprintf("%d of %s cannot be restored; %s", len(failed), plural.Of(count, "backup"), fault.Summary(failed[len(failed)-1])),
				remedy.ListDamagedBackups)
		}
		work.SetResult(fmt.Sprintf("%s: %s read back without damage", id, plural.Of(count, "backup")))
		return nil
	})
}

// listToVerify lists the backup with an ID, or the backups that a name stands for. It fails if there is none.
func (s *Manager) listToVerify(ctx context.Context, t *Connection, id string) (all []*backup.Backup, bad []backup.Unreadable, err error) {
	if name, _, exact := strings.Cut(id, "/"); exact {
		all, bad, err = t.List(ctx, name)
		all = slices.DeleteFunc(all, func(b *backup.Backup) bool { return b.ID != id })
		bad = slices.DeleteFunc(bad, func(u backup.Unreadable) bool { return u.ID != id })
	} else {
		all, bad, err = t.listByName(ctx, s.bearer(ctx, name))
	}
	if err == nil && len(all)+len(bad) == 0 {
		err = fmt.Errorf("%w: %q", backup.ErrNotFound, id)
	}
	return all, bad, err
}

// verify reads backups back, and tells the scheduler of the damage. It returns an error for each damaged backup.
func (s *Manager) verify(ctx context.Context, target string, t *Connection, all []*backup.Backup, bad []backup.Unreadable, progress func(done, total uint64)) (failed []error, err error) {
	homes := map[string]bool{}
	for _, u := range bad {
		homes[path.Dir(u.ID)] = true
		failed = append(failed, repository.Damage{ID: u.ID, Err: u.Err})
	}
	damage, err := t.VerifyWithProgress(ctx, all, progress)
	if err != nil {
		return nil, err
	}
	for i, b := range all {
		homes[b.Name] = true
		if damage[i] != nil {
			failed = append(failed, repository.Damage{ID: b.ID, Err: damage[i]})
		}
	}
	for home := range homes {
		found, err := t.Inspect(ctx, home)
		if err != nil {
			return nil, err
		}
		s.Scheduler.Inspected(target, home, found)
	}
	return failed, nil
}

func idsOf(all []*backup.Backup) (ids []string) {
	for _, b := range all {
		ids = append(ids, b.ID)
	}
	return ids
}
