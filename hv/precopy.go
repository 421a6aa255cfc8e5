package hv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/hv/state"
	"ringo/memory"
	"ringo/storage/block"
)

// preCopy copies the memory and disks of a running VM in rounds, and freezes the VM at the end. A MigrationSource
// and a Primary each have one. Several may work on one board, such as a snapshot of a VM with two secondaries.
type preCopy struct {
	vm    *VM
	board *board // the run that is copied; the VM may have another by now
	disks []trackedDisk

	rounds int         // how many have begun
	frozen freezeState // changed under the VM's operation lock

	mu    sync.Mutex // guards dirty and changes of ended: board.close may end the log during a round
	dirty memory.DirtyLog
	ended atomic.Bool // dirty logging has stopped, or has never begun

	remainder atomic.Pointer[Remainder] // nil unless the migration has switched to post-copy

	sweep *sweep // begun by abort, or nil; guarded by the VM's operation lock
}

// freezeState says whether a preCopy has frozen its VM, and so what abort has to undo.
type freezeState uint8

const (
	notFrozen          freezeState = iota
	frozenWhileRunning             // abort clears VM.moving, and resumes the VM
	frozenWhilePaused              // abort clears VM.moving
	frozenByOther                  // VM.moving was set already, and abort leaves it to whoever has set it
)

// trackedDisk is a disk whose content is copied with the VM.
type trackedDisk struct {
	number  int
	disk    *block.Handle
	changes *block.Changes
}

// trackDisks starts change tracking on the disks. It pauses the VM, so that no request is in flight.
func (p *preCopy) trackDisks(disks []int) error {
	if len(disks) == 0 {
		return nil
	}
	return p.vm.quiesced(context.Background(), func() error {
		for _, i := range disks {
			if i >= len(p.board.backends.Disks) {
				return fmt.Errorf("%w: disk %d was removed meanwhile", ErrConfig, i)
			}
			h, ok := p.board.backends.Disks[i].Disk.(*block.Handle)
			if !ok {
				return fmt.Errorf("%w: disk %d cannot be copied while it is in use", ErrConfig, i)
			}
			p.disks = append(p.disks, trackedDisk{i, h, h.Watch()})
		}
		return nil
	})
}

// copyBuffers saves the last round an allocation, whose page faults or collection would add to the downtime.
var copyBuffers = sync.Pool{New: func() any { return new([state.Piece]byte) }}

// copyRound copies everything in the first round, and in each later one what was dirtied since the round before.
// It returns the number of bytes read.
func (p *preCopy) copyRound(ctx context.Context, to Content) (n uint64, err error) {
	if err := cmp.Or(p.board.movable("live migration, or a snapshot with memory"), p.board.whole()); err != nil {
		return 0, err
	}
	incremental := p.rounds > 0
	p.rounds++
	c := &copier{to: to, RoundReader: &RoundReader{ctx: ctx, space: p.board.space, again: incremental, frozen: p.frozen != notFrozen}}
	if _, parallel := to.(ParallelContent); !parallel || len(p.disks) > 0 {
		buf := copyBuffers.Get().(*[state.Piece]byte)
		defer copyBuffers.Put(buf)
		c.buf = buf[:]
	}
	if incremental {
		err = p.copyDirtyPages(c)
	} else {
		err = c.all()
	}
	for i := range p.disks {
		if err == nil {
			err = c.disk(&p.disks[i])
		}
	}
	return c.n, err
}

// copyDirtyPages sends the pages that were dirtied since the last round. With post-copy they stay in the dirty log
// until the VM is frozen, and then go to the Remainder.
func (p *preCopy) copyDirtyPages(c *copier) error {
	send := c.memory
	if r := p.remainder.Load(); r != nil {
		if p.frozen == notFrozen {
			return nil
		}
		send = func(g memory.GPA, n uint64) error { return r.add(c, g, n) }
	}
	var list []memory.Range
	p.mu.Lock()
	err := memory.ErrClosed
	if !p.ended.Load() {
		err = p.dirty.Harvest(func(g memory.GPA) { list = addPage(list, g) })
	}
	p.mu.Unlock()
	for _, r := range list {
		if err == nil {
			err = send(r.GPA, r.Size)
		}
	}
	return err
}

// size returns an upper bound for the bytes of the first round.
func (p *preCopy) size() uint64 {
	u := p.board.space.Usage()
	n := u.Resident + u.Compressed + u.Swapped
	for i := range p.disks {
		n += p.disks[i].disk.Info().Size
	}
	return n
}

// isActive reports whether p, which may be nil, still logs dirty pages.
func (p *preCopy) isActive() bool {
	return p != nil && !p.ended.Load()
}

// endLogging stops dirty logging, after an abort or before the memory is freed. Memory stays
// write-protected. The result is nil if logging has ended before.
func (p *preCopy) endLogging() (*memory.Unprotector, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended.Swap(true) {
		return nil, nil
	}
	return p.dirty.End()
}

// close stops all use of the board's memory, which is about to be freed.
func (p *preCopy) close() {
	_, _ = p.endLogging() // nobody needs the log or the write protection any more
	p.sweep.stop()
}

// throttle limits the VM to percent of its CPU time.
func (p *preCopy) throttle(percent uint32) error {
	return p.vm.operate("move", func() error {
		if err := p.checkState(StateRunning, StatePaused); err != nil {
			return err
		}
		return p.board.changeShare(throttled(p.vm.cpus().share(), percent))
	})
}

// freeze pauses the VM and sets VM.moving, which makes the VM refuse to resume.
func (p *preCopy) freeze(ctx context.Context) error {
	vm := p.vm
	return vm.operate("move", func() error {
		if err := p.checkState(StateRunning, StatePaused); err != nil {
			return err
		}
		switch {
		case vm.State() == StateRunning:
			if err := vm.pause(ctx); err != nil {
				return fmt.Errorf("VM %s: migrate: %w", vm.Name(), err)
			}
			vm.become(StatePaused, vm.reason, vm.board)
			p.frozen = frozenWhileRunning
			p.board.runsAfterMove = true
		case !vm.moving:
			p.frozen = frozenWhilePaused
			p.board.runsAfterMove = false
		case p.frozen == notFrozen:
			p.frozen = frozenByOther
		}
		vm.moving = true
		return nil
	})
}

// abort ends the tracking of memory and disks, and undoes throttle and freeze. It may be called again.
func (p *preCopy) abort() error {
	vm := p.vm
	return vm.operate("move", func() error {
		if vm.board != p.board {
			return nil
		}
		if p.remainder.Load().Committed() {
			return fmt.Errorf("VM %s: cannot resume: %w: it belongs to another node", vm.Name(), ErrState)
		}
		protection, err := p.endLogging()
		if protection != nil {
			defer func() { p.sweep = p.board.startSweep(protection) }()
		}
		for i := range p.disks {
			p.disks[i].disk.Unwatch()
		}
		err = errors.Join(err, p.board.changeShare(vm.cpus().share()))
		was := p.frozen
		p.frozen = notFrozen
		if !vm.moving || was == notFrozen || was == frozenByOther {
			return err
		}
		vm.moving = false
		if was == frozenWhileRunning {
			if err := vm.resume(); err != nil {
				return fmt.Errorf("VM %s: migrate: %w", vm.Name(), err)
			}
		}
		return err
	})
}

// checkState fails if the VM was powered off since the pre-copy began, or is in none of the wanted states. The
// caller holds the operation lock.
func (p *preCopy) checkState(want ...State) error {
	if p.vm.board != p.board {
		return fmt.Errorf("VM %s: migrate: %w: it was turned off meanwhile", p.vm.Name(), ErrState)
	}
	return p.vm.in("move", want...)
}
