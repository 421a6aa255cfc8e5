package hv

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"
)

// operate runs f under the operation lock. A panic in f crashes this VM only, and poisons its
// board.
func (vm *VM) operate(name string, f func() error) error {
	vm.ctl.lock(name)
	defer vm.ctl.unlock()
	return vm.guard(name, f)
}

// turnOff runs a power-off under the operation lock. Unlike operate it waits for the lock only until a timeout.
func (vm *VM) turnOff(name string, f func() error) error {
	holder, ok := vm.ctl.lockWithin(name, 2*vm.patience)
	if !ok {
		endAbort := vm.AbortMemoryWaits()
		holder, ok = vm.ctl.lockWithin(name, vm.patience)
		endAbort()
	}
	if !ok {
		return fmt.Errorf("VM %s: cannot %s: %w: %s goes on", vm.Name(), name, ErrTimeout, holder)
	}
	defer vm.ctl.unlock()
	return vm.guard(name, f)
}

// guard turns a panic in an operation into a crash of the VM.
func (vm *VM) guard(name string, f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = vm.fail(name, p)
		}
	}()
	return f()
}

// fail crashes the VM after an operation has panicked.
func (vm *VM) fail(name string, p any) error {
	r := Reason{Cause: CauseHost, Detail: fmt.Sprintf("%s failed: %v", name, p)}
	vm.host.Log("VM %s: %s\n%s", vm.Name(), r, debug.Stack())
	if b := vm.board; b != nil {
		b.poison()
		vm.halt(b)
	}
	vm.become(StateCrashed, r, vm.board)
	return fmt.Errorf("VM %s: %w: %s", vm.Name(), ErrPoisoned, r.Detail)
}

// halt quiesces a board without freeing it, as after a crash.
func (vm *VM) halt(b *board) {
	defer func() {
		if p := recover(); p != nil {
			vm.host.Log("VM %s: it does not stop: %v", vm.Name(), p)
		}
	}()
	if err := b.quit(); err != nil {
		vm.host.Log("VM %s: %v", vm.Name(), err)
	}
}

// in checks that the VM is in one of the wanted states and that op is allowed now.
func (vm *VM) in(op string, want ...State) error {
	s := vm.State()
	if slices.Contains(want, s) {
		return vm.going(op)
	}
	return fmt.Errorf("VM %s: cannot %s: %w: it is %s, and must be one of %v", vm.Name(), op, ErrState, s, want)
}

// going refuses op while the VM is frozen for a live migration, is stopping by itself, or waits
// for a guest reset. Stop is always allowed.
func (vm *VM) going(op string) error {
	b := vm.board
	if b == nil || vm.state == StateCrashed || op == "stop" {
		return nil
	}
	if vm.moving && op != "move" && op != "limit" {
		return fmt.Errorf("VM %s: cannot %s: %w; cancel that first", vm.Name(), op, ErrMoving)
	}
	switch b.ending.Load() {
	case endStop:
		return fmt.Errorf("VM %s: cannot %s: %w: it is stopping by itself", vm.Name(), op, ErrState)
	case endReset:
		if op == "nmi" || op == "shutdown" {
			return fmt.Errorf("VM %s: cannot %s: %w: its guest has reset itself and is not loaded yet; a reset loads it at once",
				vm.Name(), op, ErrState)
		}
	}
	return nil
}

// become enters a state. The caller holds ctl, so any holder of ctl may read vm.board without mu.
func (vm *VM) become(s State, r Reason, b *board) {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if vm.board != b && b != nil {
		vm.since = time.Now()
		b.backVM.Area().RunUntil.Store(vm.lease)
	}
	vm.state, vm.reason, vm.board = s, r, b
}

// resume lets the paused VM run, unless its deadline has passed. The caller holds the operation lock.
func (vm *VM) resume() error {
	if vm.board.overdue() {
		vm.holdOverdue()
		return nil
	}
	if err := vm.board.resume(); err != nil {
		return err
	}
	vm.become(StateRunning, Reason{}, vm.board)
	return nil
}

// holdOverdue keeps a VM paused whose deadline has passed. OnStop runs on another goroutine, since
// it may wait for the caller of this operation.
func (vm *VM) holdOverdue() {
	r := Reason{Cause: CauseDeadline}
	vm.become(StatePaused, r, vm.board)
	go vm.tell(r)
}

// build replaces the VM's board by a new one. The VM owns it at once, so that release can free it
// if the start fails later.
func (vm *VM) build(nested []string) (*board, error) {
	_ = vm.release() // release logs its error, and the new board does not depend on the old
	b, err := newBoard(vm, nested)
	if err != nil {
		return nil, fmt.Errorf("VM %s: %w", vm.Name(), err)
	}
	vm.become(vm.State(), vm.Reason(), b)
	return b, nil
}

// finish completes what board.end began, on a goroutine of its own.
func (vm *VM) finish(b *board, run uint32, r Reason) {
	if r.Cause != CauseHost { // else the board may be unusable, and the owner drops the secondaries
		b.poweredOff.Store(true)
		_ = b.output.Commit(context.Background()) // it fails if the VM is off already
	}
	if vm.settle(b, run, r) {
		vm.tell(r)
	}
}

// tell calls OnStop. A panic in it is logged and does not crash the VM.
func (vm *VM) tell(r Reason) {
	if vm.cfg.OnStop == nil {
		return
	}
	defer func() {
		if p := recover(); p != nil {
			vm.host.Log("VM %s: what follows its end (%s) failed: %v\n%s", vm.Name(), r, p, debug.Stack())
		}
	}()
	vm.cfg.OnStop(vm, r)
}

// settle stops or crashes a VM that has ended by itself. It does nothing, and returns false, if
// the vCPUs have been restarted since that run.
func (vm *VM) settle(b *board, run uint32, r Reason) (mine bool) {
	_ = vm.operate("stopping", func() error {
		if vm.board != b || b.runs.Load() != run && !b.poisoned.Load() {
			return nil
		}
		mine = true
		vm.host.Log("VM %s: %s", vm.Name(), r)
		if r.Cause.Crash() {
			vm.halt(b)
			vm.become(StateCrashed, r, b)
			return nil
		}
		err := vm.release()
		vm.become(StateStopped, r, nil)
		return err
	})
	return mine
}

// expire pauses a VM whose run-until deadline has passed.
func (vm *VM) expire(b *board) {
	paused, r := false, Reason{Cause: CauseDeadline}
	_ = vm.operate("deadline", func() error {
		if vm.board != b || vm.State() != StateRunning || b.ending.Load() != endNone {
			return nil
		}
		if !b.overdue() {
			b.goOn()
			return nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), vm.patience)
		defer cancel()
		if err := b.pause(ctx); err != nil {
			vm.host.Log("VM %s: its deadline has passed, but it does not pause yet: %v", vm.Name(), err)
			b.expired.Store(false) // so that the vCPUs report the deadline again
			return err
		}
		vm.become(StatePaused, r, b)
		paused = true
		return nil
	})
	if paused {
		vm.tell(r)
	}
}
