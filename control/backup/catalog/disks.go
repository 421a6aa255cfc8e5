package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/fault"
	"ringo/control/vm/define"
	"ringo/control/vm/vms"
	"ringo/memory/budget"
	"ringo/node/log"
	"ringo/node/storage"
)

// Disks attaches the disks in backups to VMs, read-only. Data is fetched from the target as the guest reads it.
type Disks struct {
	Heap    *budget.Account
	Log     *log.Source
	VMs     *vms.Manager
	Editor  *define.Editor
	Targets *Manager
}

// Attach adds disks of a backup to a VM's definition.
func (s *Disks) Attach(ctx context.Context, vm string, q v1.AttachBackup) (v1.Defined, error) {
	if _, err := s.Editor.VMText(vm); err != nil {
		return v1.Defined{}, err
	}
	b, err := s.Targets.FindVM(ctx, q.Target, q.Backup)
	if err != nil {
		return v1.Defined{}, err
	}
	for _, number := range q.Disks {
		if diskOf(b, number) == nil {
			return v1.Defined{}, fault.Field("disks", "the backup %s has no disk %d", b.ID, number)
		}
	}
	var edits []v1.Edit
	for _, d := range b.Disks() {
		if len(q.Disks) == 0 || slices.Contains(q.Disks, d.Number) {
			disk := fmt.Sprintf("{backup: %s/%s/%d, size: %s, sector: %d, serial: backup-%[3]d}", q.Target, b.ID, d.Number, bundle.FormatSize(d.Size), d.Sector)
			edits = append(edits, v1.Edit{Op: v1.EditAdd, Key: "disks", Value: disk, YAML: true})
		}
	}
	if len(edits) == 0 {
		return v1.Defined{}, fault.Field("backup", "the backup %s has no disks", b.ID)
	}
	return s.Editor.Patch(ctx, vm, v1.VMPatch{Edits: edits}, nil)
}

// Detach removes all such disks.
func (s *Disks) Detach(ctx context.Context, vm string) (v1.Defined, error) {
	x, err := s.VMs.Find(vm)
	if err != nil {
		return v1.Defined{}, err
	}
	var edits []v1.Edit
	for i, d := range slices.Backward(x.Latest().Disks) {
		if d.Backup != "" {
			edits = append(edits, v1.Edit{Op: v1.EditRemove, Key: fmt.Sprintf("disks[%d]", i)})
		}
	}
	if len(edits) == 0 {
		return v1.Defined{}, errcode.NotFound.New("the VM "+vm+" has no disk of a backup", "")
	}
	return s.Editor.Patch(ctx, vm, v1.VMPatch{Edits: edits}, define.VersionIs(x.Version))
}

func diskOf(b *backup.Backup, number int) *backup.Disk {
	if i := slices.IndexFunc(b.Disks(), func(d backup.Disk) bool { return d.Number == number }); i >= 0 {
		return &b.Disks()[i]
	}
	return nil
}

// Open implements storage.BackupOpener. The backup is held until the reader is closed, if the target can store the hold.
func (s *Disks) Open(ctx context.Context, d bundle.Disk) (_ storage.BackupReader, err error) {
	if err := fault.Reserve(s.Heap, repository.ReaderHeap, "a disk of a backup"); err != nil {
		return nil, err
	}
	r := &attachedDisk{Disks: s, name: d.Backup}
	defer func() {
		if err != nil {
			r.logFailure(ctx, err)
			r.Close()
		}
	}()
	target, id, number := d.SplitBackup()
	if r.target, err = s.Targets.Open(ctx, target, repository.Open); err != nil {
		return nil, err
	}
	if r.backup, err = r.target.Find(ctx, id); err != nil {
		return nil, err
	}
	if r.disk = diskOf(r.backup, number); r.disk == nil || r.disk.Size != d.Size {
		return nil, errcode.NotFound.Errorf("it has no disk %d of %s", number, bundle.FormatSize(d.Size))
	}
	r.hold, err = s.Targets.Hold(ctx, target, r.backup.ID)
	if errors.Is(err, backup.ErrNotFound) || err != nil && ctx.Err() != nil {
		return nil, err
	} else if err != nil { // a full or read-only target must still give its data back
		s.Log.Logf(log.LevelWarn, "backup %s is read without a hold, so a prune may remove it: %s", r.name, fault.Summary(err))
	}
	return r, nil
}

// attachedDisk implements storage.BackupReader.
type attachedDisk struct {
	*Disks
	name   string
	target *Connection
	backup *backup.Backup
	disk   *backup.Disk
	hold   *Hold              // nil if the target cannot store it
	reader *repository.Reader // nil after an aborted read
	cancel context.CancelFunc // ends its reads
}

func (r *attachedDisk) ReadAt(ctx context.Context, p []byte, at uint64) error {
	if r.reader == nil {
		life, cancel := context.WithCancel(context.Background())
		r.reader, r.cancel = r.target.Reader(life, r.backup, r.disk), cancel
	}
	stop := context.AfterFunc(ctx, r.cancel)
	_, err := r.reader.ReadAt(p, int64(at))
	if !stop() {
		r.reader = nil
	}
	r.logFailure(ctx, err)
	return err
}

func (r *attachedDisk) logFailure(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		r.Log.Logf(log.LevelWarn, "backup %s cannot be read: %s", r.name, fault.Summary(err))
	}
}

func (r *attachedDisk) Close() {
	if r.cancel != nil {
		r.cancel()
	}
	if r.hold != nil {
		r.hold.Release()
	}
	if r.target != nil {
		r.target.Close()
	}
	r.Heap.Give(repository.ReaderHeap)
}
