package exports

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/internal/panics"
	"ringo/node/errdefs"
	"ringo/storage/sparse"
)

// Archive writes an export as a tar file of a backup folder, and ends it. A task shows the progress.
// begin gets the name of the file.
func (s *Manager) Archive(ctx context.Context, u users.User, vmName, id string, begin func(name string) io.Writer) error {
	e := s.byID(vmName, id)
	if e == nil {
		return errExportEnded
	}
	defer func() { _ = s.end(e) }() // archive reports its error
	if err := fault.Reserve(s.Heap, backup.ArchiveHeap, "a backup"); err != nil {
		return err
	}
	defer s.Heap.Give(backup.ArchiveHeap)
	return s.runAsTask(ctx, u, vmName, "back up VM "+vmName, func(ctx context.Context, t *task.Task) error { return s.archive(ctx, t, e, begin) })
}

// runAsTask runs a download as a task, and waits for its end. The end of ctx cancels it.
func (s *Manager) runAsTask(ctx context.Context, u users.User, vmName, what string, download task.Func) error {
	done := make(chan error, 1)
	t, err := s.Tasks.OfVM(vmName).Start(u.Name, what, 0, func(ctx context.Context, t *task.Task) error {
		err := errExportEnded // after a panic
		defer func() { done <- err }()
		err = download(ctx, t)
		return err
	})
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, t.Cancel)()
	return <-done
}

func (s *Manager) archive(ctx context.Context, t *task.Task, e *export, begin func(name string) io.Writer) error {
	b := backup.New(&e.Export.Export)
	a, err := backup.NewArchive(begin(b.ArchiveName()+".tar"), b)
	if err != nil {
		return err
	}
	var before, total uint64
	for _, d := range e.Disks {
		total += d.Size
	}
	err = e.use(ctx, func() error {
		for _, from := range e.Disks {
			d, err := e.archiveDisk(a, from, func(at uint64) error {
				t.Progress(before+at, total)
				return ctx.Err()
			})
			if err != nil {
				return fmt.Errorf("disk %d, %s: %w", from.Number, from.Source, err)
			}
			b.VM.Disks, before = append(b.VM.Disks, d), before+d.Size
		}
		return nil
	})
	if err = cmp.Or(err, s.end(e)); err != nil { // only its end shows that the disks are of one instant
		return err
	}
	if len(b.VM.Omitted) > 0 {
		t.SetResult("without " + strings.Join(b.VM.Omitted, "; "))
	}
	return a.Commit()
}

func (e *export) archiveDisk(a *backup.Archive, from v1.ExportDisk, progress func(at uint64) error) (backup.Disk, error) {
	d, err := backup.NewDisk(from, nil)
	if err != nil {
		return d, err
	}
	w := a.Writer(&d)
	err = e.readDisk(from, func(at, zeroes uint64, data []byte) error {
		return cmp.Or(w.Write(at, zeroes, data), progress(at))
	})
	if err != nil {
		_ = w.Sync() // waits for its workers
		return d, err
	}
	err = w.Finish()
	return d, err
}

// readDisk passes a whole disk to visit, in ascending order: zeroes from an offset on, and then data.
func (e *export) readDisk(d v1.ExportDisk, visit func(at, zeroes uint64, data []byte) error) error {
	write, err := e.Disk(d.Number, 0, false)
	if err != nil {
		return err
	}
	return Piped(
		func(to io.Writer) error { return write(untilEnded{to, e.gate.Ended()}) },
		func(delta io.Reader) error { return sparse.ReadDelta(delta, 0, d.Size, visit) })
}

// Piped runs write and read concurrently, connected by a pipe, and waits for both. read sees an error of write as
// a read error.
func Piped(write func(io.Writer) error, read func(io.Reader) error) error {
	out, in := io.Pipe()
	done := make(chan struct{})
	panics.Go(func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				panics.Report(p)
				_ = in.CloseWithError(fmt.Errorf("%w: %v", errdefs.ErrInternal, p))
			}
		}()
		_ = in.CloseWithError(write(in))
	})
	defer func() {
		_ = out.Close()
		<-done
	}()
	return read(out)
}
