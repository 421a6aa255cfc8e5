package hv

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/hv/state"
	"ringo/machine/output"
	"ringo/memory"
	"ringo/snapshot"
)

// resetPoll is how often a checkpoint checks whether the guest's reset is done.
const resetPoll = 5 * time.Millisecond

// errEnding says that the guest has asked for a reset or a power-off during the attempt.
var errEnding = errors.New("the guest is resetting")

// PageSink takes the dirty pages of a checkpoint, while the VM is paused.
type PageSink interface {
	// IsHot decides whether a dirty page is to stay writable, and so be part of the next checkpoint too.
	IsHot(memory.GPA) bool
	// CopyPage is called for each page, after IsHot.
	CopyPage(*memory.Space, memory.GPA) error
}

// Checkpoint is the state of a VM without its memory.
type Checkpoint struct {
	// Sections make the stream for MigrationDestination.State. They are valid until the next checkpoint.
	Sections []snapshot.Section
	// Running says that the VM must run after a takeover.
	Running bool
	// Last says that the VM is frozen for a switchover.
	Last bool
	// PoweredOff says that the guest has ended, and must not be taken over. There is no state then.
	PoweredOff bool
	// Pause is how long the guest was stopped.
	Pause time.Duration
	// Wanted is the time since which output has waited for this checkpoint; zero if none has.
	Wanted time.Time

	epoch output.Epoch
}

// saver is what a Primary keeps between checkpoints.
type saver struct {
	pages    PageSink // nil during the pre-copy
	sections *state.Sections
	run      uint32 // board.runs when ROM was last copied
}

func (s *saver) isHot(g memory.GPA) bool { return s.pages != nil && s.pages.IsHot(g) }

// Checkpoint pauses the VM, without waiting for its disks, and takes its state and its dirty pages.
// After an error only Abort may be called.
func (p *Primary) Checkpoint(ctx context.Context, pages PageSink) (c Checkpoint, err error) {
	for {
		err = p.preCopy.vm.operate("checkpoint", func() error {
			p.pages = pages
			return p.checkpoint(ctx, &c)
		})
		if err != errEnding {
			return c, err
		}
		select {
		case <-time.After(resetPoll):
		case <-ctx.Done():
			return c, context.Cause(ctx)
		}
	}
}

func (p *Primary) checkpoint(ctx context.Context, c *Checkpoint) error {
	vm, b := p.preCopy.vm, p.preCopy.board
	switch {
	case vm.board != b || vm.state == StateCrashed || !p.isActive():
		return fmt.Errorf("VM %s: checkpoint: %w: it was powered off, or has lost its secondary", vm.Name(), ErrState)
	case b.poweredOff.Load() && b.ending.Load() == endStop:
		c.PoweredOff = true
		return nil
	case b.ending.Load() != endNone:
		return errEnding
	}
	c.Last = p.preCopy.frozen != notFrozen
	c.Running = vm.state == StateRunning || vm.reason.Cause == CauseDeadline || vm.moving && b.runsAfterMove
	if vm.state != StateRunning {
		return p.capture(c)
	}
	ctx, done := vm.ctl.cancellable(ctx)
	defer done()
	b.output.BeginPause()
	defer b.output.EndPause()
	began := time.Now()
	if err := b.pause(ctx); err != nil {
		if b.ending.Load() != endNone {
			return errEnding
		}
		return err
	}
	err := errors.Join(p.capture(c), b.resumeUnnoticed())
	c.Pause = time.Since(began)
	return err
}

// capture reads a paused board.
func (p *Primary) capture(c *Checkpoint) (err error) {
	if p.sections == nil {
		tpm, err := p.preCopy.vm.unusedTPMSections()
		if err != nil {
			return err
		}
		p.sections = state.NewSections(boardState{p.preCopy.board}.parts(), tpm)
	}
	if c.Sections, err = p.sections.Save(); err == nil {
		err = p.copyPages()
	}
	if err != nil {
		return fmt.Errorf("VM %s: checkpoint: %w", p.preCopy.vm.Name(), err)
	}
	p.holdNVRAM()
	p.endStall()
	c.epoch, c.Wanted = p.hold.Cut()
	return nil
}

func (p *Primary) copyPages() (err error) {
	b := p.preCopy.board
	page := func(g memory.GPA) {
		if err == nil {
			err = p.pages.CopyPage(b.space, g)
		}
	}
	if run := b.runs.Load(); run != p.run { // a reset loads the firmware, and no log covers ROM
		p.run = run
		for _, s := range b.space.Slots() {
			for at := uint64(0); s.ReadOnly && at < s.Size; at += uint64(memory.Page4K) {
				page(s.GPA + memory.GPA(at))
			}
		}
	}
	failed := p.preCopy.dirty.Harvest(page)
	return errors.Join(failed, err)
}

// holdNVRAM copies the NVRAM of a paused board, and has the copy stored when this epoch is released. Stored NVRAM is
// output, which a takeover must not roll back.
func (p *Primary) holdNVRAM() {
	n, gate := &p.preCopy.vm.nvram, p.preCopy.board.output
	if !n.dirty.Swap(false) && gate.IsHolding() {
		return
	}
	n.mu.Lock()
	content, err := n.current()
	n.mu.Unlock()
	gate.Defer(0, func() { n.commit(gate, content, err) })
}

// resumeUnnoticed resumes the board as if it had not been paused: no clock loses time, and the guest is not told of the
// pause. Checkpoints are so frequent that even small losses would add up.
func (b *board) resumeUnnoticed() error {
	b.catchUp()
	b.clock.CatchUp()
	b.machine.Clock().UndoPause()
	for _, c := range b.cpus {
		c.lapic.UndoPause()
	}
	if err := b.resumeDevices(); err != nil {
		return err
	}
	b.runVCPUs()
	return nil
}

// CatchUp prepares the takeover from a checkpoint of the given age, before State. The guest's clocks will skip the time
// from that checkpoint until Activate.
func (a *MigrationDestination) CatchUp(age time.Duration, running bool) {
	_ = a.vm.operate("arrive", func() error {
		b := a.board
		now := b.hostTSC()
		b.stopTSC.Store(now - min(now-1, a.vm.host.ticks(age)))
		b.takenOver, b.runsAfterMove = true, running
		return nil
	})
}
