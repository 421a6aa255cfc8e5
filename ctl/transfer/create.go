package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
)

const (
	// saveTime is between two saves of a partial backup.
	saveTime = 30 * time.Second
	// closeTime limits the end of an export after Ctrl-C.
	closeTime = time.Minute
)

// Job is the backup of one VM.
type Job struct {
	Folder *backup.Folder
	Client *client.Client // of the node that has the VM
	VM     string
	Origin string // the node's cluster, or the node
	Skip   []int  // disks
	Full   bool   // read all, although there is a base
	// NoBase deletes the snapshot afterwards, so that the next backup is a full one.
	NoBase bool

	Note     func(format string, args ...any)
	Progress func(disk int, done, total uint64)
}

// Run tries to finish a backup that was interrupted, and then makes one of the present.
func (j *Job) Run(ctx context.Context) (*backup.Backup, error) {
	unlock, err := j.Folder.Lock(ctx, j.VM)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := j.resume(ctx); ctx.Err() != nil {
		return nil, cmp.Or(err, ctx.Err())
	} else if err != nil {
		j.Note("%v", err)
	}
	base, err := j.base(ctx)
	if err != nil {
		return nil, err
	}
	b, err := j.create(ctx, base)
	if errors.Is(err, backup.ErrDamaged) && base != nil {
		j.Note("backup %s: %v; all is read again", base.ID, err)
		if err = j.Folder.DropPartial(j.VM); err == nil {
			b, err = j.create(ctx, nil)
		}
	}
	if err != nil {
		return nil, err
	}
	if keep := b.VM.Snapshot.Name; j.NoBase {
		j.deleteSnapshots(ctx, "")
	} else {
		j.deleteSnapshots(ctx, keep)
	}
	return b, nil
}

// newest is the last backup of this VM, or nil.
func (j *Job) newest() (*backup.Backup, error) {
	all, _, err := j.Folder.List(j.VM)
	all = slices.DeleteFunc(all, func(b *backup.Backup) bool { return b.VM == nil || b.Name != j.VM || b.Origin != j.Origin })
	if len(all) == 0 {
		return nil, err
	}
	return all[len(all)-1], err
}

// base is the last backup, if all its chunks are there. The node decides whether it still has its snapshot.
func (j *Job) base(ctx context.Context) (*backup.Backup, error) {
	b, err := j.newest()
	if b == nil || j.Full || b.VM.Snapshot.Name == "" {
		return nil, err
	}
	if err = j.Folder.Check(ctx, b); errors.Is(err, backup.ErrDamaged) {
		j.Note("%v; all is read again", err)
		return nil, nil
	}
	return b, err
}

// resume completes the partial backup, if there is one. It tries again for as long as each attempt gets
// further. What stays partial is replaced once the next backup has its snapshot.
func (j *Job) resume(ctx context.Context) error {
	b, err := j.Folder.Partial(j.VM)
	if b == nil || b.Origin != j.Origin {
		return err
	}
	if last, err := j.newest(); err != nil {
		return err
	} else if last != nil && last.VM.Snapshot == b.VM.Snapshot { // it was committed
		return j.Folder.DropPartial(j.VM)
	}
	if err = j.Folder.Check(ctx, b); err == nil {
		for again := true; again; {
			before := copied(b)
			err = j.complete(ctx, b)
			again = err != nil && ctx.Err() == nil && copied(b) > before
		}
	}
	when := b.Made.Local().Format(time.DateTime)
	switch {
	case err == nil:
		j.Note("the interrupted backup of %s was completed as %s", when, b.ID)
		return nil
	case ctx.Err() != nil:
		return err
	}
	if e, ok := errors.AsType[*resumableError](err); ok {
		err = e.cause
	}
	return fmt.Errorf("the interrupted backup of %s cannot be completed: %w", when, err)
}

// copied is how many bytes of its disks a backup has.
func copied(b *backup.Backup) (n uint64) {
	for _, d := range b.VM.Disks {
		n += d.Done
	}
	return n
}

// resumableError is a failure that has left a partial backup.
type resumableError struct{ cause error }

func (e *resumableError) Error() string {
	return e.cause.Error() + "\nthe same command goes on from here"
}
func (e *resumableError) Unwrap() error { return e.cause }

func (j *Job) complete(ctx context.Context, b *backup.Backup) error {
	x, err := Open(ctx, j.Client, j.VM, v1.NewExport{Owner: j.Folder.Owner(), Resume: b.VM.Snapshot, Base: b.VM.Base, Skip: j.Skip})
	if status(err) == http.StatusNotFound {
		return errors.New("its snapshot is gone")
	} else if err != nil {
		return err
	}
	if !x.Resumable || !slices.EqualFunc(x.Disks, b.VM.Disks, func(a v1.ExportDisk, b backup.Disk) bool { return a.Number == b.Number && a.Size == b.Size }) {
		return errors.Join(errors.New("it had other disks"), Close(ctx, j.Client, j.VM, &x))
	}
	return j.copy(ctx, &x, b)
}

// create takes a snapshot and copies it.
func (j *Job) create(ctx context.Context, base *backup.Backup) (*backup.Backup, error) {
	n := v1.NewExport{Owner: j.Folder.Owner(), Skip: j.Skip}
	if base != nil {
		n.Base = base.VM.Snapshot
	}
	x, err := Open(ctx, j.Client, j.VM, n)
	if err != nil {
		return nil, err
	}
	j.deleteSnapshots(ctx, n.Base.Name, x.Snapshot.Name) // those of failed backups
	b := backup.New(&x)
	b.Origin, b.VM.Snapshot, b.VM.Base = j.Origin, x.Snapshot, n.Base
	for _, d := range x.Disks {
		disk, err := backup.NewDisk(d, j.baseDisk(base, d))
		if err != nil {
			return nil, errors.Join(err, Close(ctx, j.Client, j.VM, &x))
		}
		b.VM.Disks = append(b.VM.Disks, disk)
	}
	return b, j.copy(ctx, &x, b)
}

// baseDisk is the disk of a base to which the node's changes refer, or nil.
func (j *Job) baseDisk(base *backup.Backup, d v1.ExportDisk) *backup.Disk {
	if base == nil {
		return nil
	}
	i := slices.IndexFunc(base.VM.Disks, func(b backup.Disk) bool { return b.Source == d.Source })
	if i < 0 || d.Extent == 0 {
		j.Note("disk %d, %s, is read in full: %s", d.Number, d.Source, cmp.Or(d.NoChanges, "the last backup does not have it"))
		return nil
	}
	return &base.VM.Disks[i]
}

// copy gets what a backup lacks, ends the export, and commits the backup.
func (j *Job) copy(ctx context.Context, x *v1.Export, b *backup.Backup) error {
	save := func() error {
		if !x.Resumable {
			return nil
		}
		return j.Folder.SavePartial(b)
	}
	err := save()
	for i := 0; i < len(x.Disks) && err == nil; i++ {
		err = j.copyDisk(ctx, x, x.Disks[i], &b.VM.Disks[i], save)
	}
	if err = cmp.Or(err, Close(ctx, j.Client, j.VM, x)); err == nil {
		return j.Folder.Commit(b)
	}
	if x.Resumable && save() == nil {
		return &resumableError{err}
	}
	return err
}

func (j *Job) copyDisk(ctx context.Context, x *v1.Export, from v1.ExportDisk, to *backup.Disk, save func() error) error {
	if to.Done == to.Size {
		return nil
	}
	to.Incremental = to.Incremental && from.Extent != 0 // the base may have gone since the backup began
	w, saved := j.Folder.Writer(to), time.Now()
	err := j.Client.Exports().Download(ctx, j.VM, x.ID, from, to.Done, to.Incremental, func(at, zeroes uint64, data []byte) error {
		j.Progress(to.Number, at+zeroes+uint64(len(data)), to.Size)
		if err := cmp.Or(w.Write(at, zeroes, data), ctx.Err()); err != nil || time.Since(saved) < saveTime {
			return err
		}
		saved = time.Now()
		if err := w.Sync(); err != nil {
			return err
		}
		return save()
	})
	if err != nil {
		_ = w.Sync() // else the disk stays as it was last
		return fmt.Errorf("disk %d, %s: %w", to.Number, to.Source, err)
	}
	j.Progress(to.Number, to.Size, to.Size)
	return w.Finish()
}

// deleteSnapshots deletes the snapshots of the folder but some. The next backup tries again for those that stay.
func (j *Job) deleteSnapshots(ctx context.Context, keep ...string) {
	all, err := j.Client.Snapshots().List(ctx, j.VM)
	for _, s := range all {
		if strings.HasPrefix(s.Name, v1.BackupSnapshot+j.Folder.Owner()) && !slices.Contains(keep, s.Name) {
			err = errors.Join(err, j.Client.Snapshots().Delete(ctx, j.VM, s.Name))
		}
	}
	if err != nil {
		j.Note("an old snapshot stays until the next backup: %v", err)
	}
}

// Open is Exports.Open, with an error for a node that is too old.
func Open(ctx context.Context, c *client.Client, vm string, n v1.NewExport) (v1.Export, error) {
	x, err := c.Exports().Open(ctx, vm, n)
	return x, ExplainOld(err)
}

// Close ends an export, also after Ctrl-C.
func Close(ctx context.Context, c *client.Client, vm string, x *v1.Export) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
	defer cancel()
	return c.Exports().Close(ctx, vm, x.ID)
}

// ExplainOld replaces the answer of a node that lacks a route.
func ExplainOld(err error) error {
	if e, ok := errors.AsType[*v1.Error](err); ok && e.Status == http.StatusNotFound && strings.Contains(e.Found, "nothing at this path") {
		return errors.New("the node runs a version of Ringo without backups and exports; update it first")
	}
	return err
}

// status is that of a node's refusal, or 0.
func status(err error) int {
	if e, ok := errors.AsType[*v1.Error](err); ok {
		return e.Status
	}
	return 0
}
