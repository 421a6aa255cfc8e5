package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
)

// Engine makes the backup of one VM.
type Engine struct {
	From     Source
	To       Destination
	VM       string
	Identity v1.VMIdentity // of that VM
	Origin   string        // the node's cluster, or the node
	Job      string        // "" for a PC's backup
	Notes    string        // of the new backup
	// Skip lists the disks to leave out by number. SkipNamed lists more by their volume, LUN or device.
	Skip      []int
	SkipNamed []string
	Full      bool // read all, although there is a base
	// NoBase deletes the snapshot afterwards, so that the next backup is a full one.
	NoBase bool
	// Rate limits the data that is read, in bytes a second, and with it what is sent. 0 is no limit.
	Rate uint64

	// Note and Progress may be nil.
	Note     func(format string, args ...any)
	Progress func(disk int, done, total uint64)
}

// ResumableError is a failure that has left a partial backup, which the next Run completes.
type ResumableError struct{ Cause error }

func (e *ResumableError) Error() string { return e.Cause.Error() }
func (e *ResumableError) Unwrap() error { return e.Cause }

// attempt holds the state of one call of Run.
type attempt struct {
	Engine
	session Session
	last    *Backup // nil before the first
}

// Run tries to finish an interrupted backup, and then makes a new one.
func (e Engine) Run(ctx context.Context) (_ *Backup, err error) {
	a := &attempt{Engine: e}
	if a.Note == nil {
		a.Note = func(string, ...any) {}
	}
	if a.Progress == nil {
		a.Progress = func(int, uint64, uint64) {}
	}
	if a.session, err = a.To.Begin(ctx, Subject{a.VM, a.Identity}, a.Note); err != nil {
		return nil, err
	}
	defer a.session.Close()
	err = a.resume(ctx)
	if ctx.Err() != nil {
		return nil, cmp.Or(err, ctx.Err())
	}
	if err != nil {
		a.Note("%v", err)
	}
	base, err := a.base()
	if err != nil {
		return nil, err
	}
	b, err := a.create(ctx, base)
	if errors.Is(err, ErrDamaged) && base != nil {
		a.Note("backup %s: %v; all is read again", base.ID, err)
		if err = a.session.DropPartial(); err == nil {
			b, err = a.create(ctx, nil)
		}
	}
	if err != nil {
		return nil, err
	}
	if a.NoBase {
		a.deleteSnapshots(ctx)
	} else {
		a.deleteSnapshots(ctx, b.VM.Snapshot.Name)
	}
	return b, nil
}

// base is the last backup, if it can be one. The node decides whether it still has its snapshot.
func (a *attempt) base() (*Backup, error) {
	b, err := a.session.Newest(a.Origin)
	a.last = b
	if b == nil || a.Full || b.VM.Snapshot.Name == "" {
		return nil, err
	}
	if err = a.session.Check(b); errors.Is(err, ErrDamaged) {
		a.Note("%v; all is read again", err)
		return nil, nil
	}
	return b, err
}

// resume completes the partial backup, if there is one. It tries again for as long as each attempt gets
// further. What stays partial is replaced once the next backup has its snapshot.
func (a *attempt) resume(ctx context.Context) error {
	b, err := a.session.Partial(a.Origin)
	if b == nil || b.VM.Snapshot.Name == "" { // an export that names no snapshot would be of the present
		return err
	}
	if last, err := a.session.Newest(a.Origin); err != nil {
		return err
	} else if last.Supersedes(b) {
		return a.session.DropPartial()
	}
	if err = a.session.Check(b); err == nil {
		for again := true; again; {
			before := b.copied()
			err = a.complete(ctx, b)
			again = err != nil && ctx.Err() == nil && b.copied() > before
		}
	}
	when := b.Made.Local().Format(time.DateTime)
	switch {
	case err == nil:
		a.Note("the interrupted backup of %s was completed as %s", when, b.ID)
		return nil
	case ctx.Err() != nil:
		return err
	}
	return fmt.Errorf("the interrupted backup of %s cannot be completed: %w", when, err)
}

// copied is how many bytes of its disks a backup has.
func (b *Backup) copied() (n uint64) {
	for _, d := range b.VM.Disks {
		n += d.Done
	}
	return n
}

func (a *attempt) complete(ctx context.Context, b *Backup) error {
	x, err := a.open(ctx, v1.NewExport{Resume: b.VM.Snapshot, Base: b.VM.Base})
	if err != nil {
		return err
	}
	if !x.Resumable || !slices.EqualFunc(x.Disks, b.VM.Disks, func(a v1.ExportDisk, b Disk) bool { return a.Number == b.Number && a.Size == b.Size }) {
		return errors.Join(errors.New("it had other disks"), x.close(ctx))
	}
	return a.copy(ctx, x, b, false)
}

// create takes a snapshot and copies it.
func (a *attempt) create(ctx context.Context, base *Backup) (*Backup, error) {
	var n v1.NewExport
	if base != nil {
		n.Base = base.VM.Snapshot
	}
	x, err := a.open(ctx, n)
	if err != nil {
		return nil, err
	}
	a.deleteSnapshots(ctx, n.Base.Name, x.Snapshot.Name) // remove what failed backups left behind
	if err := a.checkSkipped(x.Text); err != nil {
		return nil, errors.Join(err, x.close(ctx))
	}
	b := New(&x.Export)
	b.fileUnder(a.session.Name())
	b.Origin = a.Origin
	b.Job = a.Job
	b.Notes = a.Notes
	b.VM.Snapshot = x.Snapshot
	b.VM.Base = n.Base
	for _, d := range x.Disks {
		disk, err := NewDisk(d, a.baseDisk(base, d))
		if err != nil {
			return nil, errors.Join(err, x.close(ctx))
		}
		b.VM.Disks = append(b.VM.Disks, disk)
	}
	return b, a.copy(ctx, x, b, !a.Full)
}

// checkSkipped fails if a number in Skip now refers to a different disk than in the last backup. Otherwise a
// change in the order of disks would silently exclude the wrong one.
func (a *attempt) checkSkipped(definition string) error {
	if a.last == nil || len(a.Skip) == 0 {
		return nil
	}
	before, now, lacking := diskNames(a.last.VM.Definition), diskNames(definition), a.last.lacks()
	for _, n := range a.Skip {
		if n < min(len(before), len(now)) && slices.Contains(lacking, before[n]) && now[n] != "" && !slices.Contains(lacking, now[n]) {
			return errcode.Conflict.Suggest(
				fmt.Sprintf("the last backup has left out disk %d, %s, and that number is %s now; to leave that out, name it as %s:%[3]s", n, before[n], now[n], a.VM),
				remedy.SkipDisk.ForItem(a.VM, now[n]))
		}
	}
	return nil
}

// baseDisk is the disk of a base to which the node's changes refer, or nil.
func (a *attempt) baseDisk(base *Backup, d v1.ExportDisk) *Disk {
	if base == nil {
		return nil
	}
	old := base.DiskOf(d.Source)
	if old == nil || d.Extent == 0 {
		a.Note("disk %d, %s, is read in full: %s", d.Number, d.Source, cmp.Or(d.NoChanges, "the last backup does not have it"))
		return nil
	}
	return old
}

// copy gets what a backup lacks, ends the export, and commits the backup.
func (a *attempt) copy(ctx context.Context, x *export, b *Backup, reuse bool) error {
	stop := x.keepAlive(ctx)
	err := a.session.Start(b, StartOptions{Resumable: x.Resumable, Reuse: reuse})
	for i := 0; i < len(x.Disks) && err == nil; i++ {
		err = a.copyDisk(ctx, x, x.Disks[i], &b.VM.Disks[i])
	}
	stop()
	if errors.Is(err, context.Canceled) { // the session's writes are canceled when ctx ends; report its deadline as such
		err = cmp.Or(ctx.Err(), err)
	}
	if closed := x.close(ctx); err == nil && closed == nil {
		return a.session.Commit(b)
	} else {
		err = cmp.Or(err, closed)
		if a.session.Save() == nil && x.Resumable {
			return &ResumableError{err}
		}
	}
	return err
}

func (a *attempt) copyDisk(ctx context.Context, x *export, from v1.ExportDisk, to *Disk) error {
	if to.Done == to.Size {
		return nil
	}
	to.Incremental = to.Incremental && from.Extent != 0 // the base may have gone since the backup began
	limit := RateLimit{Rate: a.Rate}
	err := a.session.CopyDisk(to, func(offset uint64, changes bool, write WriteFunc) error {
		return x.read(ctx, from, offset, changes, func(at, zeroes uint64, data []byte) error {
			if err := write(at, zeroes, data); err != nil {
				return err
			}
			a.Progress(to.Number, at+zeroes+uint64(len(data)), to.Size)
			return limit.Wait(ctx, len(data))
		})
	})
	if err != nil {
		return fmt.Errorf("disk %d, %s: %w", to.Number, to.Source, err)
	}
	a.Progress(to.Number, to.Size, to.Size)
	return nil
}

// deleteSnapshots deletes the VM's snapshots for this destination, except the ones in keep. If a deletion fails,
// the next backup tries again.
func (a *attempt) deleteSnapshots(ctx context.Context, keep ...string) {
	all, err := a.From.Snapshots(ctx)
	for _, name := range all {
		if strings.HasPrefix(name, v1.BackupSnapshot+a.To.Owner()) && !slices.Contains(keep, name) {
			err = errors.Join(err, a.From.DeleteSnapshot(ctx, name))
		}
	}
	if err != nil {
		a.Note("an old snapshot stays until the next backup: %v", err)
	}
}
