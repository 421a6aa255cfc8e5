package hv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"

	"ringo/hv/vcpu"
	"ringo/memory"
	"ringo/storage/block"
)

// ErrMoving says that a VM is on its way to another machine or from one.
var ErrMoving = errors.New("the VM is being moved")

// Content takes what a moving VM holds, in pieces of at most 2 MiB. A piece may come
// again with other content, and the last one counts. Memory that never comes is zeros.
type Content interface {
	Memory(at memory.GPA, p []byte) error
	ZeroMemory(at memory.GPA, n uint64) error
	// Disk is the VM's disk number i, in the order of its definition.
	Disk(i int, at uint64, p []byte) error
	ZeroDisk(i int, at, n uint64) error
}

// Departure moves a VM to another machine while it runs. Its owner calls Copy until
// little is left, then Freeze, Copy and State, tells the other side, and calls Leave or
// Stay. Copy holds up no operation on the VM: it may be stopped, or paused, at any time,
// and then Copy or what follows fails with ErrState or memory.ErrClosed.
type Departure struct {
	vm    *VM
	board *board
	disks []leaving
	again bool // the first round is over
	ran   bool // it ran when it was frozen
	// capped is what the vCPUs may have instead of what the definition says, or that.
	capped uint32

	mu    sync.Mutex // guards the log against the end of the memory that it watches
	dirty memory.DirtyLog
	ended bool

	sweep *sweep // begun by Stay, or nil; guarded by the VM's operation lock
}

// leaving is a disk that goes with the VM.
type leaving struct {
	number  int
	disk    *block.Handle
	changes *block.Changes
}

// Depart begins to move a VM that is on. disks says which of its disks go with it; the
// others are there for both sides. It pauses the VM for a moment if there are any.
func (vm *VM) Depart(disks []int) (*Departure, error) {
	d := &Departure{vm: vm, capped: vm.cfg.CapPercent}
	err := vm.operate("move", func() error {
		if err := vm.in("move", StateRunning, StatePaused); err != nil {
			return err
		}
		if vm.moving {
			return ErrMoving
		}
		if last := vm.board.departure.Load(); last != nil {
			last.sweep.stop() // the end of the new log covers what it has left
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
		return nil, fmt.Errorf("VM %s: move: %w", vm.cfg.Name, err)
	}
	return d, nil
}

// watch begins to note what is written to the disks, while nothing is under way.
func (d *Departure) watch(disks []int) error {
	if len(disks) == 0 {
		return nil
	}
	ran := d.vm.State() == StateRunning
	if ran {
		if err := d.vm.pause(context.Background()); err != nil {
			return err
		}
	}
	var err error
	for _, i := range disks {
		h, ok := d.board.cards.Disks[i].Disk.(*block.Handle)
		if !ok {
			err = fmt.Errorf("%w: disk %d cannot be copied while it is in use", ErrConfig, i)
			break
		}
		d.disks = append(d.disks, leaving{i, h, h.Watch()})
	}
	if ran {
		err = errors.Join(err, d.board.resume())
	}
	return err
}

// Copy gives everything the first time, and then what has changed since the last call.
// It says how many bytes that were.
func (d *Departure) Copy(to Content) (n uint64, err error) {
	buf := make([]byte, memoryPiece)
	c := &copier{to: to, buf: buf, again: d.again, space: d.board.space}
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

// changed gives the pages that were written since the last round.
func (d *Departure) changed(c *copier) error {
	var list []memory.Range
	d.mu.Lock()
	err := memory.ErrClosed
	if !d.ended {
		err = d.dirty.Harvest(func(g memory.GPA) { list = addPage(list, g) })
	}
	d.mu.Unlock()
	for _, r := range list {
		if err == nil {
			err = c.memory(r.GPA, r.Size)
		}
	}
	return err
}

// Size is how many bytes the first Copy gives at most: memory that is in use, and disks.
func (d *Departure) Size() uint64 {
	n := d.board.space.Used()
	for i := range d.disks {
		n += d.disks[i].disk.Info().Size
	}
	return n
}

// end stops the log, because the VM stays or its memory goes. Memory stays write-protected.
// The result is nil if the log has ended before.
func (d *Departure) end() (*memory.Unprotector, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended {
		return nil, nil
	}
	d.ended = true
	return d.dirty.End()
}

// Slow lets the VM run for only so many percent of its time from now on, so that it writes
// less than the line to the other side carries. It pauses it for a moment. Stay gives it
// back what it had.
func (d *Departure) Slow(percent uint32) error {
	return d.vm.operate("move", func() error {
		if err := d.here(StateRunning, StatePaused); err != nil {
			return err
		}
		return d.share(max(percent*d.vm.cfg.fullShare()/100, 1))
	})
}

// share sets what the VM may have of the CPUs, while it rests.
func (d *Departure) share(capPercent uint32) error {
	if d.capped == capPercent {
		return nil
	}
	ran := d.vm.State() == StateRunning
	if ran {
		if err := d.vm.pause(context.Background()); err != nil {
			return err
		}
	}
	for _, c := range d.board.cpus {
		if s, ok := c.v.(vcpu.Sharer); ok {
			s.SetShare(d.vm.cfg.Weight, capPercent)
		}
	}
	d.capped = capPercent
	if ran {
		return d.board.resume()
	}
	return nil
}

// Freeze pauses the VM until Leave or Stay; only they and Stop can change it.
func (d *Departure) Freeze(ctx context.Context) error {
	vm := d.vm
	return vm.operate("move", func() error {
		if err := d.here(StateRunning, StatePaused); err != nil {
			return err
		}
		if d.ran = vm.State() == StateRunning; d.ran {
			if err := vm.pause(ctx); err != nil {
				return fmt.Errorf("VM %s: move: %w", vm.cfg.Name, err)
			}
			vm.become(StatePaused, vm.reason, vm.board)
		}
		vm.moving = true
		return nil
	})
}

// Ran tells whether the VM ran when it was frozen, and so shall run on the other side.
func (d *Departure) Ran() bool { return d.ran }

// State gives the frozen VM's state without its memory, as a snapshot stream.
func (d *Departure) State() ([]byte, error) {
	var p bytes.Buffer
	err := d.vm.operate("move", func() error {
		if err := d.here(StatePaused); err != nil {
			return err
		}
		return d.vm.write(&p, SaveOptions{})
	})
	return p.Bytes(), err
}

// Leave ends the VM on this machine, because it runs on the other one.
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

// Stay lets the VM go on here. It does nothing if somebody has turned the VM off. A VM whose
// lease has run out meanwhile stays paused, with CauseDeadline. The write protection of its
// memory is removed afterwards, in the background.
func (d *Departure) Stay() error {
	return d.vm.operate("move", func() error {
		if d.vm.board != d.board {
			return nil
		}
		protection, err := d.end()
		if protection != nil {
			defer func() { d.sweep = d.board.startSweep(protection) }()
		}
		for i := range d.disks {
			d.disks[i].disk.Unwatch()
		}
		err = errors.Join(err, d.share(d.vm.cfg.CapPercent))
		if !d.vm.moving {
			return err
		}
		d.vm.moving = false
		if d.ran {
			if err := d.vm.resume(); err != nil {
				return fmt.Errorf("VM %s: move: %w", d.vm.cfg.Name, err)
			}
		}
		return err
	})
}

// here checks that the VM is still the one that began to move. The caller holds the operation lock.
func (d *Departure) here(want ...State) error {
	if d.vm.board != d.board {
		return fmt.Errorf("VM %s: move: %w: it was turned off meanwhile", d.vm.cfg.Name, ErrState)
	}
	return d.vm.in("move", want...)
}
