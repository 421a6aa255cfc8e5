package hv

import (
	"fmt"

	"ringo/api/errcode"
	"ringo/devices/vga"
	"ringo/machine"
)

// ErrNoScreen means that the VM's machine version has no display.
var ErrNoScreen = errcode.Conflict.New("the VM has no screen", "use its serial console, or set machine: ringo-3 in its definition and restart it")

// Screen is the display and the input devices of one run of a VM. A reset keeps them.
type Screen struct {
	Display *vga.VGA
	Input   *machine.Input
	// Running is false if the VM is paused or has crashed.
	Running bool
}

// Screen returns the screen of the current run, also after a crash. It fails with ErrState while the
// VM is off.
func (vm *VM) Screen() (Screen, error) {
	if !vm.version.Has(machine.Q35) {
		return Screen{}, fmt.Errorf("VM %s is a %s: %w", vm.Name(), vm.version.Name, ErrNoScreen)
	}
	vm.mu.Lock()
	defer vm.mu.Unlock()
	b := vm.board
	if b == nil || b.poisoned.Load() || vm.state == StateCreated || vm.state == StateStopped {
		return Screen{}, fmt.Errorf("VM %s: cannot show its screen: %w: it is %s", vm.Name(), ErrState, vm.state)
	}
	return Screen{b.machine.Display(), b.machine.Input(), vm.state == StateRunning}, nil
}
