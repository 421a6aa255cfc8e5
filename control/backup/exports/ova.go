package exports

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"ringo/api/errcode"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/vmexport"
)

// An OVA is a tar file, which has the size of each image in front of it. The node has no room to keep an image, so it
// reads the disks twice: first to measure the images, then to send them. They are not compressed, since that would take
// a CPU from the VMs for both passes.

// ovaHeap is the host memory of one pass.
const ovaHeap = 4 << 20

// StartOVA starts a task that measures the OVA of an export. Its result says what the OVA lacks. If it fails, the export
// ends.
func (s *Manager) StartOVA(u users.User, vmName, id string) (*task.Task, error) {
	e := s.byID(vmName, id)
	if e == nil {
		return nil, errExportEnded
	}
	t, err := s.startMeasuring(u, vmName, e)
	if err != nil {
		_ = s.end(e)
	}
	return t, err
}

func (s *Manager) startMeasuring(u users.User, vmName string, e *export) (*task.Task, error) {
	if len(e.Disks) == 0 {
		return nil, errcode.Conflict.New("the VM "+vmName+" has no disk that can be exported", "")
	}
	if err := vmexport.CheckOVA(&e.Export.Export); err != nil {
		return nil, errcode.Conflict.New(err.Error(), "leave that disk out")
	}
	return s.Tasks.OfVM(vmName).StartReserving(u.Name, "prepare an OVA of VM "+e.title(vmName, "@"), ovaHeap, func(ctx context.Context, t *task.Task) error {
		if err := e.use(ctx, func() error { return e.measure(ctx, t) }); err != nil {
			_ = s.end(e)
			return err
		}
		t.SetResult(vmexport.NotesOnOVA(&e.Export.Export)...)
		return nil
	})
}

func (e *export) measure(ctx context.Context, t *task.Task) error {
	defer e.abortAfter(ctx)()
	var sizes []int64
	for _, f := range e.images(ctx, t) {
		var n counter
		if err := f.Write(&n); err != nil {
			return err
		}
		sizes = append(sizes, int64(n))
	}
	e.imageSizes.Store(&sizes)
	return nil
}

// title appends the name of the export's snapshot, if it has one, to that of its VM.
func (e *export) title(vmName, separator string) string {
	if e.snapshot == "" {
		return vmName
	}
	return vmName + separator + e.snapshot
}

// counter counts the bytes that are written to it.
type counter int64

func (c *counter) Write(p []byte) (int, error) {
	*c += counter(len(p))
	return len(p), nil
}

// images returns the VMDK images of the disks, without their sizes. Writing them advances a task.
func (e *export) images(ctx context.Context, t *task.Task) (all []vmexport.File) {
	var total uint64
	for _, d := range e.Disks {
		before := total
		total += d.Size
		all = append(all, vmexport.File{Write: func(w io.Writer) error {
			image := vmexport.NewUncompressedVMDK(w, d.Size)
			err := e.readDisk(d, func(at, zeroes uint64, data []byte) error {
				t.Progress(before+at, total)
				return cmp.Or(image.Write(at, zeroes, data), ctx.Err())
			})
			if err != nil {
				return fmt.Errorf("disk %d, %s: %w", d.Number, d.Source, err)
			}
			return image.Finish()
		}})
	}
	return all
}

// WriteOVA writes the OVA that StartOVA has measured, and ends the export. A task shows the progress. begin gets the
// name and the size of the file. After an error the file may be complete, but not of one instant.
func (s *Manager) WriteOVA(ctx context.Context, u users.User, vmName, id string, begin func(name string, size int64) io.Writer) error {
	e := s.byID(vmName, id)
	if e == nil {
		return errExportEnded
	}
	sizes := e.imageSizes.Load()
	if sizes == nil {
		return errcode.Conflict.New("the OVA of this export is not prepared", "POST to the same path, and wait for that task")
	}
	defer func() { _ = s.end(e) }() // the task reports its error
	if err := fault.Reserve(s.Heap, ovaHeap, "an OVA"); err != nil {
		return err
	}
	defer s.Heap.Give(ovaHeap)
	return s.runAsTask(ctx, u, vmName, "export VM "+e.title(vmName, "@")+" as an OVA", func(ctx context.Context, t *task.Task) error {
		err := e.use(ctx, func() error { return e.writeOVA(ctx, t, *sizes, begin) })
		return cmp.Or(err, s.end(e))
	})
}

func (e *export) writeOVA(ctx context.Context, t *task.Task, sizes []int64, begin func(name string, size int64) io.Writer) error {
	defer e.abortAfter(ctx)()
	x := &e.Export.Export
	images := e.images(ctx, t)
	for i := range images {
		images[i].Size = sizes[i]
	}
	return vmexport.WriteOVA(begin(e.title(x.Definition.Name, "-")+".ova", vmexport.OVASize(x, images)), x, images)
}
