package hv

import (
	"context"
	"fmt"

	"ringo/memory"
)

// Handover is the source side of a live restart: a migration to the same machine that copies no memory. Its owner calls
// Freeze, State and Frames. Then the machine restarts, or the owner calls Abort.
type Handover struct{ source MigrationSource }

// StartHandover fetches the evicted pages of a VM that is on. The VM runs meanwhile.
func (vm *VM) StartHandover(ctx context.Context) (*Handover, error) {
	h := &Handover{MigrationSource{preCopy: preCopy{vm: vm}}}
	p := &h.source.preCopy
	p.ended.Store(true) // it has no dirty log
	err := vm.operate("move", func() error {
		if err := vm.in("move", StateRunning, StatePaused); err != nil {
			return err
		}
		if vm.moving || vm.board.migration.Load().isActive() {
			return ErrMoving
		}
		p.board = vm.board
		if err := p.board.movable("a live restart"); err != nil {
			return err
		}
		return p.board.whole()
	})
	if err != nil {
		return nil, err
	}
	if err := p.board.space.MakeResident(ctx); err != nil {
		_ = h.Abort() // the VM has not been frozen
		return nil, fmt.Errorf("VM %s: its evicted pages: %w", vm.Name(), err)
	}
	return h, nil
}

// Freeze pauses the VM until Abort.
func (h *Handover) Freeze(ctx context.Context) error { return h.source.Freeze(ctx) }

// Ran reports whether the VM was running before Freeze.
func (h *Handover) Ran() bool { return h.source.Ran() }

// StoppedAt returns the host's TSC at which the frozen VM's time stands still.
func (h *Handover) StoppedAt() uint64 { return h.source.preCopy.board.stopTSC.Load() }

// State returns the frozen VM's state without its memory, as a snapshot stream.
func (h *Handover) State() ([]byte, error) { return h.source.State() }

// Frames holds the frozen VM's frames, and tells f of them.
func (h *Handover) Frames(k memory.Keeper, f func(*memory.ChunkFrames) error) error {
	p := &h.source.preCopy
	return p.vm.operate("move", func() error {
		if err := p.checkState(StatePaused); err != nil {
			return err
		}
		return p.board.space.HandOver(k, f)
	})
}

// Abort resumes the VM, and the eviction of its pages.
func (h *Handover) Abort() error {
	p := &h.source.preCopy
	_ = p.vm.operate("move", func() error { // it cannot fail
		if p.vm.board == p.board {
			p.board.space.Reclaimer().Hold(false)
		}
		return nil
	})
	return h.source.Abort()
}

// BeginAdoption makes the destination that of a live restart. It comes before Adopt and State. stoppedAt is the source's
// StoppedAt: the TSC has kept counting, so the guest's clocks catch up as after any pause.
func (a *MigrationDestination) BeginAdoption(stoppedAt uint64) error {
	return a.vm.operate("arrive", func() error {
		if err := a.checkState(); err != nil {
			return err
		}
		if stoppedAt == 0 || stoppedAt > a.board.hostTSC() {
			return fmt.Errorf("VM %s: arrive: %w: it has stopped in the future", a.vm.Name(), ErrState)
		}
		a.board.stopTSC.Store(stoppedAt)
		a.board.adopted = true
		a.board.space.Reclaimer().Hold(true) // it would free frames that a fallback needs
		return a.board.space.Empty()
	})
}

// Adopt takes frames that Handover.Frames has listed.
func (a *MigrationDestination) Adopt(k memory.Keeper, frames *memory.ChunkFrames) error {
	return a.board.space.Adopt(k, frames)
}
