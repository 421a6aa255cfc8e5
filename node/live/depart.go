package live

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/memory"
	"ringo/node/vm"
	"ringo/storage/relocate"
)

const (
	// prepareTime limits the work while the guests run: fetching evicted pages, and the first flush.
	prepareTime = 5 * time.Minute
	// freezeTime limits the pause before the restart. The guests resume if it is over.
	freezeTime = 10 * time.Second
)

// Order has the node's part in a restart.
type Order struct {
	// Boot names VMs that are off, and that the next start boots.
	Boot []string
	// Announce is called just before the guests are frozen. It may be nil.
	Announce func(context.Context) error
	// Describe is called once they are. Its result holds until end is called.
	Describe func(context.Context) (n *Node, end func(), err error)
	// Jump enters the next start, which gets the first frame of the records.
	Jump func(records memory.HPA)
}

// departure is one VM on its way to the next start.
type departure struct {
	*vm.Departing // nil if it has not begun
	record        chainWriter
	recorded      bool
}

// Restart freezes the VMs that are on, writes their records, and jumps. If it returns, the VMs run on.
func (e *Env) Restart(ctx context.Context, o Order) (err error) {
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
		all[i].record = e.newChain()
		all[i].Departing, err = standstill.Depart(preparing, on[i])
		return unlessEnded(on[i], err)
	})
	if err == nil && o.Announce != nil {
		err = o.Announce(preparing)
	}
	if err != nil {
		return err
	}

	frozen, cancel := context.WithTimeout(ctx, freezeTime)
	defer cancel()
	err = e.inParallel(len(all), func(i int) error {
		if all[i].Departing == nil {
			return nil
		}
		return unlessEnded(on[i], all[i].freeze(frozen, e.Machine, (*vm.VM).FlushDisks))
	})
	if err != nil {
		return err
	}
	var entries []entry
	for i := range all {
		if all[i].recorded {
			entries = append(entries, entry{vm: on[i].Name(), record: all[i].record.first()})
		}
	}
	return e.jump(frozen, o, entries)
}

// unlessEnded drops the error of a VM whose guest has powered off or crashed meanwhile. That needs no record.
func unlessEnded(v *vm.VM, err error) error {
	if !vm.IsOn(v.Machine().State()) {
		return nil
	}
	return err
}

// jump writes the node's record, and enters the next start. entries has the VMs that were on.
func (e *Env) jump(ctx context.Context, o Order, entries []entry) error {
	listed := map[string]bool{}
	for _, x := range entries {
		listed[x.vm] = true
	}
	for _, name := range slices.Concat(e.VMs.Wanted(), o.Boot) {
		if !listed[name] {
			listed[name] = true
			entries = append(entries, entry{vm: name})
		}
	}
	n, end, err := o.Describe(ctx)
	if err != nil {
		return err
	}
	defer end()
	index := e.newChain()
	defer index.free()
	defer index.wipe()
	if err := writeNode(&index, n, entries); err != nil {
		return err
	}
	if err := e.VMs.Open(); err != nil { // a power-off has been ordered meanwhile
		return err
	}
	o.Jump(memory.HPA(index.first()))
	return errors.New("the machine has not restarted")
}

// flushAhead leaves little to flush for the pause. It blocks no operation, however long a disk takes.
func (e *Env) flushAhead(ctx context.Context) error {
	all := e.VMs.List()
	return e.inParallel(len(all), func(i int) error {
		if !vm.IsOn(all[i].Machine().State()) {
			return nil
		}
		return unlessEnded(all[i], all[i].FlushDisks(ctx))
	})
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

// freeze pauses the VM, and writes its record. Before that, settle makes sure that its completed writes are stable.
func (d *departure) freeze(ctx context.Context, k memory.Keeper, settle func(*vm.VM, context.Context) error) error {
	if err := d.Freeze(ctx); err != nil {
		return err
	}
	if err := settle(d.VM(), ctx); err != nil {
		return err
	}
	if err := d.write(ctx, k); err != nil {
		return fmt.Errorf("VM %s: %w", d.VM().Name(), err)
	}
	d.recorded = true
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
	if err := w.description(&description{Description: *d.Describe(), stoppedAt: d.StoppedAt(), addresses: d.Addresses()}); err != nil {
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
	return errors.Join(w.pieces(schemaState, state), w.close())
}
