package hv

import (
	"errors"

	"ringo/internal/locked"
	"ringo/storage/block"
)

// ChangeMedium puts a medium into a CD drive of a powered-on VM, or empties it for nil. The VM
// closes the medium, also after an error.
func (vm *VM) ChangeMedium(drive int, medium block.Disk) error {
	const op = "change a medium"
	unused := medium
	err := vm.operate(op, func() error {
		if err := vm.in(op, StateRunning, StatePaused); err != nil {
			return err
		}
		if err := vm.board.checkUnprotected(op); err != nil {
			return err
		}
		old, err := vm.board.machine.ChangeMedium(drive, medium)
		if err == nil {
			unused = old
		}
		return err
	})
	if unused != nil { // without the lock, since it waits for a request that hangs
		err = errors.Join(err, unused.Close())
	}
	return err
}

// Ejected reports whether the guest has ejected the medium that was last put into a CD drive.
func (vm *VM) Ejected(drive int) bool {
	b := locked.Get(&vm.mu, func() *board { return vm.board })
	return b != nil && !b.poisoned.Load() && b.machine.Ejected(drive)
}
