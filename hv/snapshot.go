package hv

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// SaveOptions choose what Save writes.
type SaveOptions struct {
	// Memory also writes guest RAM and the RAM disks. Live migration sends them separately.
	Memory bool

	unusedTPM bool // only MigrationDestination.State reads that section
}

// Save writes the state of a paused VM to w as a snapshot stream. The VM stays
// paused and can be resumed.
func (vm *VM) Save(w io.Writer, o SaveOptions) error {
	return vm.operate("save", func() error {
		if err := vm.in("save", StatePaused); err != nil {
			return err
		}
		if err := vm.board.movable("saving its state"); err != nil {
			return err
		}
		if err := vm.board.whole(); err != nil && o.Memory {
			return err
		}
		ctx, done := vm.ctl.cancellable(context.Background())
		defer done()
		return boardState{vm.board}.write(stream{ctx: ctx, w: w}, o)
	})
}

// Restore turns the VM on in the state that Save wrote, and leaves it paused. The VM must have the same definition as
// the saved one. After an error the VM is off.
func (vm *VM) Restore(r io.Reader) error {
	return vm.operate("restore", func() error {
		if err := vm.in("restore", StateCreated, StateStopped, StateCrashed); err != nil {
			return err
		}
		b, err := vm.build(nil)
		if err != nil {
			return err
		}
		ctx, done := vm.ctl.cancellable(context.Background())
		defer done()
		if err := (boardState{b}).restore(stream{ctx: ctx, r: r}); err != nil {
			return errors.Join(fmt.Errorf("VM %s: restore: %w", vm.Name(), err), vm.release())
		}
		b.attachNVRAM()
		vm.become(StatePaused, Reason{}, b)
		b.spawn(modePause)
		return nil
	})
}
