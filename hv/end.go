package hv

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"
)

// release stops and frees the board, if there is one. It returns an error, which it has logged, if
// that times out. The VM is detached from the board in either case.
func (vm *VM) release() error {
	b := vm.board
	vm.moving = false
	if b == nil {
		return nil
	}
	b.output.ShutDown()
	err := b.quit()
	if err := vm.nvram.detach(); err != nil {
		b.logf("its last changes of NVRAM are lost: %v", err)
	}
	last := b.stats()
	last.Tables, last.Memory = 0, 0
	vm.mu.Lock()
	vm.board, vm.last = nil, last // detach the board before it is freed
	vm.mu.Unlock()
	unplugged, freed := make(chan error, 1), make(chan error, 1)
	d := teardown{vm, b}
	go d.bury(unplugged, freed)
	if err == nil {
		err = d.await(freed)
	} else {
		_ = d.await(unplugged) // free the MAC addresses; after a timeout the next start reports them as in use
		err = fmt.Errorf("%w; its %d MiB of memory stay in use until it does", err, vm.cfg.Memory>>20)
	}
	d.hold()
	if err != nil {
		err = fmt.Errorf("VM %s: %w", vm.Name(), err)
		vm.host.Log("%v", err)
	}
	return err
}

// teardown frees a board that its VM has released, and keeps VM.held up to date meanwhile.
type teardown struct {
	vm    *VM
	board *board
}

// await waits for a result of bury, with a timeout. Freeing RAM takes about 30 ms for each GiB in
// small pages.
func (d teardown) await(freed <-chan error) error {
	t := time.NewTimer(d.vm.patience + time.Duration(d.vm.cfg.Memory>>30)*time.Second)
	defer t.Stop()
	select {
	case err := <-freed:
		return err
	case <-t.C:
		return fmt.Errorf("%w: something is still at work in its %d MiB of memory", ErrTimeout, d.vm.cfg.Memory>>20)
	}
}

// bury disconnects the board's NICs at once, and frees the board when it has quiesced. It waits
// without a timeout: a board that never quiesces keeps all other resources.
func (d teardown) bury(unplugged, freed chan<- error) {
	vm, b := d.vm, d.board
	var err error
	defer func() {
		if p := recover(); p != nil {
			vm.host.Log("VM %s: its end failed: %v\n%s", vm.Name(), p, debug.Stack())
			err = fmt.Errorf("%w: its end failed: %v", ErrPoisoned, p)
		}
		freed <- err
	}()
	unplugged <- b.unplug()
	if err = b.rest(context.Background()); err != nil {
		return
	}
	err = b.close()
	if b.kept {
		return
	}
	if d.unhold() {
		vm.host.Log("VM %s: what did not stop in time has ended; its %d MiB of memory are free again", vm.Name(), vm.cfg.Memory>>20)
		if err != nil {
			vm.host.Log("VM %s: not all else of it is: %v", vm.Name(), err)
		}
	}
}

// hold adds the RAM of a board that is not freed yet to VM.held.
func (d teardown) hold() {
	vm, b := d.vm, d.board
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if !b.freed {
		if vm.host.OnHold != nil {
			vm.host.OnHold()
		}
		b.held = true
		vm.held += vm.cfg.heldMemory()
	}
}

// unhold marks a board's RAM as freed, and reports whether VM.held counted it.
func (d teardown) unhold() bool {
	vm, b := d.vm, d.board
	vm.mu.Lock()
	defer vm.mu.Unlock()
	b.freed = true
	if b.held {
		vm.held -= vm.cfg.heldMemory()
	}
	return b.held
}

// heldMemory returns the amount that a board adds to VM.held. The memory of a dynamic VM stays
// charged to its Pager.
func (c *Config) heldMemory() uint64 {
	if c.Pager != nil {
		return 0
	}
	return c.Memory
}
