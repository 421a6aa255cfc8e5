package hv

import (
	"context"
	"fmt"
	"time"
)

// A guest may reset itself without limit, and each reset reloads its kernel. The first quickResets
// happen at once; later ones back off exponentially, until a run lasts calmRun.
const (
	quickResets     = 5
	firstResetDelay = time.Second
	lastResetDelay  = time.Minute
	calmRun         = time.Minute
)

// resets counts the guest's resets since its last run of calmRun or longer.
type resets int

// next counts a reset after a run of length ran, and returns its delay.
func (n *resets) next(ran time.Duration) time.Duration {
	if ran >= calmRun {
		*n = 0
	}
	*n++
	if *n <= quickResets {
		return 0
	}
	return min(firstResetDelay<<min(*n-quickResets-1, 10), lastResetDelay)
}

// guestReset carries out the reset that board.restart requested, at once or after its delay.
func (vm *VM) guestReset(b *board, run uint32) {
	vm.resetBy(b, run, func() error {
		delay := b.resets.next(time.Since(b.began))
		if delay == 0 {
			vm.host.Log("VM %s: the guest asked for a reset", vm.Name())
			return vm.reload(b)
		}
		vm.host.Log("VM %s: the guest asked for a reset, as %d times before without a calm minute; it is loaded in %s",
			vm.Name(), b.resets-1, delay)
		vm.halt(b)
		b.reload = time.AfterFunc(delay, func() {
			vm.resetBy(b, run, func() error { return vm.reload(b) })
		})
		return nil
	})
}

// resetBy runs a step of a guest's reset under the operation lock, unless the VM was stopped or
// reset meanwhile. Any goroutine may call it.
func (vm *VM) resetBy(b *board, run uint32, f func() error) {
	err := vm.operate("reset", func() error {
		if vm.board != b || b.runs.Load() != run || vm.State() == StateCrashed {
			return nil
		}
		return f()
	})
	if err != nil {
		vm.host.Log("%v", err)
		vm.tell(vm.Reason())
	}
}

// reload reboots the board, and charges the CPU time for that to the guest.
func (vm *VM) reload(b *board) error {
	return vm.reboot(b, modeRun, func() error {
		defer b.charge(b.hostTSC())
		return b.reset()
	})
}

// reboot resets the board and starts its vCPUs again, to run or to wait.
func (vm *VM) reboot(b *board, m mode, reset func() error) error {
	err := b.quit()
	if err == nil && b.poisoned.Load() {
		err = ErrPoisoned
	}
	if err == nil {
		err = reset()
	}
	if err == nil && m == modeRun {
		err = b.startTime()
	}
	if err != nil {
		r := Reason{Cause: CauseHost, Detail: "reset: " + err.Error()}
		vm.become(StateCrashed, r, b)
		return fmt.Errorf("VM %s: reset: %w", vm.Name(), err)
	}
	b.spawn(m)
	return nil
}

// pause pauses the board. A pending reset by the guest is carried out first, and the VM is then paused before its first
// instruction.
func (vm *VM) pause(ctx context.Context) error {
	ctx, done := vm.ctl.cancellable(ctx)
	defer done()
	b, err := vm.board, error(nil)
	if b.ending.Load() != endReset {
		err = b.pause(ctx)
	}
	if b.ending.Load() == endReset {
		err = vm.reboot(b, modePause, b.reset)
	}
	return err
}

// charge accounts the host's CPU time since a TSC value to the VM's vCPUs, in equal parts. No vCPU
// runs.
func (b *board) charge(since uint64) {
	part := (b.hostTSC() - since) / uint64(len(b.present()))
	for _, c := range b.present() {
		c.v.Charge(part)
	}
}
