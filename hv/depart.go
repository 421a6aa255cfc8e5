package hv

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/api/errcode"
	"ringo/hv/state"
	"ringo/memory"
	"ringo/storage/block"
)

// ErrMoving means that the VM is the source or the destination of a live migration, or is being
// copied the same way.
var ErrMoving = errcode.Conflict.New("the VM is being migrated or snapshotted", "wait for the end of that task, or cancel it")

// Content receives the memory and disks of a migrating VM, in chunks of at most 2 MiB. A range may
// be sent again by a later Copy; the last one counts. Memory that is never sent is zero.
type Content interface {
	Memory(at memory.GPA, p []byte) error
	ZeroMemory(at memory.GPA, n uint64) error
	// Disk is the VM's disk number i, in the order of its definition.
	Disk(i int, at uint64, p []byte) error
	ZeroDisk(i int, at, n uint64) error
}

// Departure is the source side of a live migration. Its owner calls Copy until little is
// dirty, then Freeze, Copy and State, and finally Leave to commit or Stay to abort. Copy does not
// take the operation lock: the VM may be stopped or paused at any time, and Copy or a later call
// then fails with ErrState or memory.ErrClosed.
type Departure struct {
	vm     *VM
	board  *board
	disks  []leaving
	again  bool // the first round is over
	ran    bool // it ran when it was frozen
	frozen bool
	froze  bool // it has set VM.moving, and not another Departure

	mu    sync.Mutex // guards dirty and changes of ended: board.close may end the log during Copy
	dirty memory.DirtyLog
	ended atomic.Bool

	remainder atomic.Pointer[Remainder] // nil unless Postpone was called

	sweep *sweep // begun by Stay, or nil; guarded by the VM's operation lock
}

// leaving is a disk whose content migrates with the VM.
type leaving struct {
	number  int
	disk    *block.Handle
	changes *block.Changes
}

// Depart starts dirty logging for a live migration of a powered-on VM. disks are the indices of the
// disks to copy; the others are on shared storage. If there are any, the VM is paused briefly. A VM
// with PCI devices of the host gets no log, and Copy and State fail.
func (vm *VM) Depart(disks []int) (*Departure, error) {
	d := &Departure{vm: vm}
	err := vm.operate("move", func() error {
		if err := vm.in("move", StateRunning, StatePaused); err != nil {
			return err
		}
		if vm.moving {
			return ErrMoving
		}
		if vm.board.movable("") != nil { // it can only be frozen, for a snapshot of its disks
			d.board = vm.board
			d.ended.Store(true)
			return nil
		}
		if last := vm.board.departure.Load(); last != nil {
			last.sweep.stop() // the new log's sweep will cover the remaining pages
		}
		log, err := vm.board.space.NewDirtyLog("move")
		if err == nil {
			err = log.Start()
		}
		if errors.Is(err, memory.ErrStarted) {
			return ErrMoving
		}
		if err != nil {
			return err
		}
		d.board, d.dirty = vm.board, log
		if err := d.watch(disks); err != nil {
			return errors.Join(err, log.Stop())
		}
		d.board.departure.Store(d)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("VM %s: migrate: %w", vm.cfg.Name, err)
	}
	return d, nil
}

// watch starts change tracking on the disks. It pauses the VM, so that no request is in flight.
func (d *Departure) watch(disks []int) error {
	if len(disks) == 0 {
		return nil
	}
	return d.vm.quiesced(context.Background(), func() error {
		for _, i := range disks {
			if i >= len(d.board.backends.Disks) {
				return fmt.Errorf("%w: disk %d was removed meanwhile", ErrConfig, i)
			}
			h, ok := d.board.backends.Disks[i].Disk.(*block.Handle)
			if !ok {
				return fmt.Errorf("%w: disk %d cannot be copied while it is in use", ErrConfig, i)
			}
			d.disks = append(d.disks, leaving{i, h, h.Watch()})
		}
		return nil
	})
}

// copyBuffers saves the last round an allocation, whose page faults or collection would add to the downtime.
var copyBuffers = sync.Pool{New: func() any { return new([state.Piece]byte) }}

// Copy runs one pre-copy round: all memory and disks the first time, then what was dirtied since
// the last call. It returns the number of bytes read.
func (d *Departure) Copy(to Content) (uint64, error) { return d.CopyContext(context.Background(), to) }

// CopyContext is Copy with cancellation, which also interrupts a wait for swap. After an error only
// Stay may be called.
func (d *Departure) CopyContext(ctx context.Context, to Content) (n uint64, err error) {
	if err := cmp.Or(d.board.movable("live migration, or a snapshot with memory"), d.board.whole()); err != nil {
		return 0, err
	}
	c := &copier{to: to, RoundReader: &RoundReader{ctx: ctx, space: d.board.space, again: d.again, frozen: d.frozen}}
	if _, parallel := to.(ParallelContent); !parallel || len(d.disks) > 0 {
		buf := copyBuffers.Get().(*[state.Piece]byte)
		defer copyBuffers.Put(buf)
		c.buf = buf[:]
	}
	if d.again {
		err = d.changed(c)
	} else {
		err = c.all()
	}
	for i := range d.disks {
		if err == nil {
			err = c.disk(&d.disks[i])
		}
	}
	d.again = true
	return c.n, err
}

// changed sends the pages that were dirtied since the last round.
func (d *Departure) changed(c *copier) error {
	send := c.memory
	if r := d.remainder.Load(); r != nil {
		if !d.frozen {
			return nil
		}
		send = func(g memory.GPA, n uint64) error { return r.add(c, g, n) }
	}
	var list []memory.Range
	d.mu.Lock()
	err := memory.ErrClosed
	if !d.ended.Load() {
		err = d.dirty.Harvest(func(g memory.GPA) { list = addPage(list, g) })
	}
	d.mu.Unlock()
	for _, r := range list {
		if err == nil {
			err = send(r.GPA, r.Size)
		}
	}
	return err
}

// Size returns an upper bound for the bytes of the first Copy: populated memory and the copied disks.
func (d *Departure) Size() uint64 {
	u := d.board.space.Usage()
	n := u.Resident + u.Compressed + u.Swapped
	for i := range d.disks {
		n += d.disks[i].disk.Info().Size
	}
	return n
}

// HotplugEnd returns the end address of the hot-added memory; 0 if there is none.
func (d *Departure) HotplugEnd() uint64 { return uint64(d.board.layout.Hotplug.End()) }

// underWay reports whether d, which may be nil, still copies.
func (d *Departure) underWay() bool {
	return d != nil && !d.ended.Load()
}

// end stops dirty logging, after an abort or before the memory is freed. Memory stays
// write-protected. The result is nil if logging has ended before.
func (d *Departure) end() (*memory.Unprotector, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended.Swap(true) {
		return nil, nil
	}
	return d.dirty.End()
}

// Slow throttles the VM to percent of its CPU time (auto-converge), so that the guest dirties
// memory more slowly than the link carries it. It pauses the VM briefly. Stay restores the cap.
func (d *Departure) Slow(percent uint32) error {
	return d.vm.operate("move", func() error {
		if err := d.here(StateRunning, StatePaused); err != nil {
			return err
		}
		return d.board.changeShare(throttled(d.vm.cpus().share(), percent))
	})
}

// Freeze pauses the VM for the stop-and-copy phase. Afterwards only Leave, Stay and Stop can
// change its state, and Copy fails with ErrSwapStalled instead of waiting long.
func (d *Departure) Freeze(ctx context.Context) error {
	if err := d.freeze(ctx); err != nil {
		return err
	}
	return d.board.output.Commit(ctx) // a snapshot is output too
}

func (d *Departure) freeze(ctx context.Context) error {
	vm := d.vm
	return vm.operate("move", func() error {
		if err := d.here(StateRunning, StatePaused); err != nil {
			return err
		}
		if d.ran = vm.State() == StateRunning; d.ran {
			if err := vm.pause(ctx); err != nil {
				return fmt.Errorf("VM %s: migrate: %w", vm.cfg.Name, err)
			}
			vm.become(StatePaused, vm.reason, vm.board)
		}
		d.board.runsAfterMove = d.ran || vm.moving && d.board.runsAfterMove
		d.froze = d.froze || !vm.moving
		vm.moving, d.frozen = true, true
		return nil
	})
}

// Ran reports whether the VM was running when it was frozen, and so must run on the destination.
func (d *Departure) Ran() bool { return d.ran }

// State returns the frozen VM's state without its memory, as a snapshot stream.
func (d *Departure) State() ([]byte, error) {
	var p bytes.Buffer
	err := d.vm.operate("move", func() error {
		if err := d.here(StatePaused); err != nil {
			return err
		}
		d.board.releaseKeys()
		return boardState{d.board}.write(&p, SaveOptions{unusedTPM: true})
	})
	return p.Bytes(), err
}

// Leave powers the source VM off after the destination, which where names, has taken over.
func (d *Departure) Leave(where string) error {
	return d.vm.turnOff("move", func() error {
		if err := d.here(StatePaused); err != nil {
			return err
		}
		err := d.vm.release()
		d.vm.become(StateStopped, Reason{Cause: CauseMoved, Detail: where}, nil)
		return err
	})
}

// Stay aborts the migration and resumes the VM if Freeze paused it. It does nothing if the VM was
// powered off meanwhile. A VM whose lease has expired stays paused, with CauseDeadline. The write
// protection of its memory is removed afterwards, in the background.
func (d *Departure) Stay() error {
	return d.vm.operate("move", func() error {
		if d.vm.board != d.board {
			return nil
		}
		if d.remainder.Load().Committed() {
			return fmt.Errorf("VM %s: cannot resume: %w: it belongs to another node", d.vm.cfg.Name, ErrState)
		}
		protection, err := d.end()
		if protection != nil {
			defer func() { d.sweep = d.board.startSweep(protection) }()
		}
		for i := range d.disks {
			d.disks[i].disk.Unwatch()
		}
		err = errors.Join(err, d.board.changeShare(d.vm.cpus().share()))
		if !d.vm.moving || !d.froze {
			return err
		}
		d.vm.moving, d.froze = false, false
		if d.ran {
			if err := d.vm.resume(); err != nil {
				return fmt.Errorf("VM %s: migrate: %w", d.vm.cfg.Name, err)
			}
		}
		return err
	})
}

// here checks that the VM was not powered off since Depart, and is in a wanted state. The caller
// holds the operation lock.
func (d *Departure) here(want ...State) error {
	if d.vm.board != d.board {
		return fmt.Errorf("VM %s: migrate: %w: it was turned off meanwhile", d.vm.cfg.Name, ErrState)
	}
	return d.vm.in("move", want...)
}
