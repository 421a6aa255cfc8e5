package hv

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"ringo/machine/output"
	"ringo/memory"
	"ringo/storage/block"
)

// MaxNewPages is how many pages a fault-tolerant guest may dirty besides its hot ones before it has to
// wait for a checkpoint.
const MaxNewPages = 4096

// ErrFaultTolerant refuses a change that a secondary would miss.
var ErrFaultTolerant = errors.New("the VM is fault-tolerant")

// Primary is a fault-tolerant VM's side toward one secondary. Its owner seeds the secondary by rounds of
// CopyContext, and calls Converge before the last round. From then on it calls Checkpoint and Acknowledge in turns.
// The VM's output is held from the first checkpoint until Abort.
type Primary struct {
	preCopy preCopy
	hold    *output.Hold
	limited atomic.Bool                   // by MaxNewPages
	stall   atomic.Pointer[chan struct{}] // nil unless the vCPUs wait for a checkpoint
	saver                                 // guarded by the VM's operation lock
}

// Protect starts dirty logging for a new secondary of a powered-on VM. For the first one it pauses
// the VM briefly. All writable disks must be on shared storage.
func (vm *VM) Protect() (*Primary, error) {
	p := &Primary{preCopy: preCopy{vm: vm}}
	var cached []block.Disk
	err := vm.operate("protect", func() error {
		if err := vm.in("move", StateRunning, StatePaused); err != nil {
			return err
		}
		b := vm.board
		if b.space.Dynamic() || b.nested != nil {
			return fmt.Errorf("%w: it has dynamic memory or nested virtualization", ErrConfig)
		}
		if err := errors.Join(b.movable("fault tolerance"), b.whole()); err != nil {
			return err
		}
		if b.backends != nil && !b.restored {
			for _, d := range b.backends.Disks {
				if !d.Info().ReadOnly {
					cached = append(cached, d.Disk)
				}
			}
		}
		return p.start(b)
	})
	for i := 0; i < len(cached) && err == nil; i++ { // later writes have FUA
		if err = block.Do(cached[i], &block.Request{Op: block.Flush}); err != nil {
			err = errors.Join(err, p.Abort())
		}
	}
	if err != nil {
		return nil, fmt.Errorf("VM %s: fault tolerance: %w", vm.Name(), err)
	}
	return p, nil
}

// start attaches p to a board. The caller holds the operation lock.
func (p *Primary) start(b *board) (err error) {
	p.preCopy.board = b
	p.hold = b.output.NewHold()
	p.run = b.runs.Load()
	p.preCopy.dirty = b.space.NewCheckpointLog(fmt.Sprintf("secondary %p", p), memory.CheckpointPolicy{
		IsHot: p.isHot, Limit: MaxNewPages, OnLimit: p.stallGuest,
	})
	if !b.output.IsEngaged() {
		ctx, cancel := context.WithTimeout(context.Background(), b.vm.patience)
		defer cancel()
		err = b.vm.quiesced(ctx, func() error {
			b.output.Engage()
			return nil
		})
	}
	if err == nil {
		err = p.preCopy.dirty.Start()
	}
	if err != nil {
		p.hold.End()
		return err
	}
	all := slices.DeleteFunc(slices.Clone(b.allPrimaries()), func(old *Primary) bool {
		old.preCopy.sweep.stop() // the new log's sweep will cover the remaining pages
		return !old.isActive()
	})
	b.primaries.Store(new(append(all, p)))
	return nil
}

// allPrimaries returns the board's primaries, including some that have ended. Any goroutine may call it.
func (b *board) allPrimaries() []*Primary {
	if all := b.primaries.Load(); all != nil {
		return *all
	}
	return nil
}

// demandCheckpoint asks for a checkpoint at once. It is for operations that cause no output, such as a pause, of which
// the secondaries would otherwise learn late.
func (b *board) demandCheckpoint() {
	for _, p := range b.allPrimaries() {
		p.hold.Demand()
	}
}

// checkUnprotected refuses op while the VM has a secondary.
func (b *board) checkUnprotected(op string) error {
	if slices.ContainsFunc(b.allPrimaries(), (*Primary).isActive) {
		return fmt.Errorf("VM %s: cannot %s: %w: %w", b.vm.Name(), op, ErrState, ErrFaultTolerant)
	}
	return nil
}

// isActive is false after Abort, and once the VM is off.
func (p *Primary) isActive() bool { return p.preCopy.isActive() }

// Size returns an upper bound for the bytes of the first round of the pre-copy.
func (p *Primary) Size() uint64 { return p.preCopy.size() }

// CopyContext runs one round of the pre-copy, and returns the number of bytes read. It must not be called after the
// first checkpoint, which uses the same dirty log.
func (p *Primary) CopyContext(ctx context.Context, to Content) (uint64, error) {
	return p.preCopy.copyRound(ctx, to)
}

// Throttle limits the VM to percent of its CPU time, until Converge or Abort.
func (p *Primary) Throttle(percent uint32) error { return p.preCopy.throttle(percent) }

// Converge ends the throttling, and limits the guest to MaxNewPages of dirty memory instead. It is called before the
// last round of the pre-copy.
func (p *Primary) Converge() error {
	p.limited.Store(true)
	return p.preCopy.vm.operate("protect", func() error {
		if err := p.preCopy.checkState(StateRunning, StatePaused); err != nil {
			return err
		}
		return p.preCopy.board.changeShare(p.preCopy.vm.cpus().share())
	})
}

// SkipPreCopy starts to hold output at once. It is for a VM that has not run since a switchover, and whose secondary
// has the same checkpoint.
func (p *Primary) SkipPreCopy() {
	p.limited.Store(true)
	_ = p.preCopy.vm.operate("protect", func() error {
		p.preCopy.rounds++
		p.holdNVRAM()
		p.hold.Cut()
		return nil
	})
}

// stallGuest keeps the vCPUs out of the guest until the next checkpoint. It does not block.
func (p *Primary) stallGuest() {
	if !p.limited.Load() || p.stall.Load() != nil || !p.stall.CompareAndSwap(nil, new(make(chan struct{}))) {
		return
	}
	p.hold.Demand()
	p.preCopy.board.kickAll()
	if !p.limited.Load() { // Abort was called meanwhile
		p.endStall()
	}
}

func (p *Primary) endStall() {
	if stall := p.stall.Swap(nil); stall != nil {
		close(*stall)
	}
}

// Wanted returns a channel that has a token while output or the guest waits for a checkpoint.
func (p *Primary) Wanted() <-chan struct{} { return p.hold.Wanted() }

// Acknowledge records that the secondary has received a checkpoint, and releases the output from before that
// checkpoint.
func (p *Primary) Acknowledge(c *Checkpoint) {
	defer p.preCopy.board.survive("the release of output")
	if c.PoweredOff {
		p.endHold()
	} else {
		p.hold.Acknowledge(c.epoch)
	}
}

func (p *Primary) endHold() {
	p.hold.End()
	p.preCopy.vm.nvram.changed()
}

// Freeze pauses the VM for a switchover. The next checkpoint is the last.
func (p *Primary) Freeze(ctx context.Context) error { return p.preCopy.freeze(ctx) }

// Abort gives up the secondary. It releases the output, and resumes the VM if Freeze paused it. The caller must know
// that the secondary can no longer take over.
func (p *Primary) Abort() error {
	p.limited.Store(false)
	p.endStall()
	p.endHold()
	return p.preCopy.abort()
}
