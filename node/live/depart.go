package live

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/memory"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/vm"
	"ringo/storage/relocate"
)

const (
	// prepareTime limits the work while the guests run: fetching evicted pages, and the first flush.
	prepareTime = 5 * time.Minute
	// freezeTime limits the pause before the restart. The guests resume if it is over.
	freezeTime = 10 * time.Second
)

// Env has what a live restart needs of its node.
type Env struct {
	Log     *log.Log
	VMs     *vm.Manager
	Machine Machine
	Frames  memory.PageAllocator
	TSC     func() uint64
	TSCHz   uint64
}

// departure is one VM on its way to the next start.
type departure struct {
	*vm.Departing
	record chainWriter
}

// Restart freezes the VMs that are on, writes their records, and calls jump with the first frame of those. If it returns,
// the VMs run on.
func (e *Env) Restart(ctx context.Context, jump func(records memory.HPA)) (err error) {
	preparing, cancel := context.WithTimeout(ctx, prepareTime)
	defer cancel()
	if err := e.flushAhead(preparing); err != nil {
		return err
	}
	standstill, err := e.VMs.BeginStandstill(preparing)
	if err != nil {
		return err
	}
	defer standstill.End()
	on := standstill.On()
	all := make([]departure, len(on))
	defer func() { err = errors.Join(err, e.abort(all)) }()
	err = e.inParallel(len(on), func(i int) (err error) {
		all[i].record = chainWriter{frames: e.Frames, keeper: e.Machine}
		all[i].Departing, err = standstill.Depart(preparing, on[i])
		return err
	})
	if err != nil {
		return err
	}

	frozen, cancel := context.WithTimeout(ctx, freezeTime)
	defer cancel()
	if err := e.inParallel(len(all), func(i int) error { return all[i].freeze(frozen, e.Machine) }); err != nil {
		return err
	}
	index := chainWriter{frames: e.Frames, keeper: e.Machine}
	defer index.free()
	if err := writeEntries(&index, all); err != nil {
		return err
	}
	if err := e.VMs.Open(); err != nil { // a power-off has been ordered meanwhile
		return err
	}
	jump(memory.HPA(index.first()))
	return errors.New("the machine has not restarted")
}

// flushAhead leaves little to flush for the pause. It blocks no operation, however long a disk takes.
func (e *Env) flushAhead(ctx context.Context) error {
	all := e.VMs.List()
	return e.inParallel(len(all), func(i int) error {
		if !vm.IsOn(all[i].Machine().State()) {
			return nil
		}
		return all[i].FlushDisks(ctx)
	})
}

// inParallel calls f(0) to f(n-1) side by side. A panic becomes an error, so that it does not cost the other VMs.
func (e *Env) inParallel(n int, f func(i int) error) error {
	errs := make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() {
			defer func() {
				if p := recover(); p != nil {
					errs[i] = fmt.Errorf("%w: %v", errdefs.ErrInternal, p)
					e.Log.Panic("a live restart", p)
				}
			}()
			errs[i] = f(i)
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (e *Env) abort(all []departure) (err error) {
	e.Machine.Release()
	for i := range all {
		if d := &all[i]; d.Departing != nil {
			d.record.free()
			err = errors.Join(err, d.Abort())
		}
	}
	return err
}

// freeze pauses the VM, flushes its disks, and writes its record.
func (d *departure) freeze(ctx context.Context, k memory.Keeper) error {
	if err := d.Freeze(ctx); err != nil {
		return err
	}
	if err := d.VM().FlushDisks(ctx); err != nil {
		return err
	}
	if err := d.write(ctx, k); err != nil {
		return fmt.Errorf("VM %s: %w", d.VM().Name(), err)
	}
	return nil
}

func (d *departure) write(ctx context.Context, k memory.Keeper) error {
	state, err := d.State() // first, since it may release keys, which changes the guest's memory
	if err != nil {
		return err
	}
	w, err := newRecordWriter(&d.record)
	if err != nil {
		return err
	}
	err = w.description(&description{
		id: string(d.VM().ID()), definition: d.Definition, cpu: d.CPU, nested: d.Nested,
		running: d.Ran(), stoppedAt: d.StoppedAt(), bootedAt: d.BootedAt, addresses: d.Addresses(),
	})
	if err != nil {
		return err
	}
	if err := errors.Join(d.Frames(k, w.chunk), w.flushFrames()); err != nil {
		return err
	}
	for i, disk := range d.RAMDisks() {
		if err := relocate.Send(ctx, disk, 0, disk.Info().Size, diskWriter{w, i}); err != nil {
			return err
		}
	}
	for piece := range d.Connections() {
		if err := w.bytes(schemaConnections, piece); err != nil {
			return err
		}
	}
	return errors.Join(w.state(state), w.close())
}

func writeEntries(to *chainWriter, all []departure) error {
	w, err := newRecordWriter(to)
	if err != nil {
		return err
	}
	for i := range all {
		if err := w.entry(entry{vm: all[i].VM().Name(), record: all[i].record.first()}); err != nil {
			return err
		}
	}
	return w.close()
}
