package hv

import (
	"cmp"
	"context"
	"time"
)

const (
	// A guest can have its variables stored variableBurst times in a row, and then once in variablePeriod.
	variableBurst  = 256
	variablePeriod = 200 * time.Millisecond
	// deadlineCheck is how often a vCPU that waits for that looks at the VM's deadline.
	deadlineCheck = 50 * time.Millisecond
)

// commitVariables implements machine.Config.CommitVariables. No vCPU enters the guest until SyncNVRAM
// has returned. After an error they go on, and the caller of that retries.
func (b *board) commitVariables() {
	vm, n := b.vm, &b.vm.nvram
	if durable := vm.cfg.DurableVariables; durable == nil || !durable() {
		return
	}
	defer b.kickAll()
	if n.queued.Swap(true) { // a string instruction makes many writes before its vCPU waits
		return
	}
	done := make(chan struct{})
	n.committing.Store(&done)
	go func() {
		time.Sleep(n.nextCommit())
		n.queued.Store(false)
		b.storeNVRAM(func(error) {
			n.committing.CompareAndSwap(&done, nil)
			close(done)
		})
	}()
}

// nextCommit returns how long a commit waits for its turn.
func (n *NVRAM) nextCommit() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	debt := max(time.Until(n.repaid), 0)
	n.repaid = time.Now().Add(debt + variablePeriod)
	return debt - variableBurst*variablePeriod
}

// AwaitCommit waits until no write of a UEFI variable is being stored.
func (n *NVRAM) AwaitCommit(ctx context.Context) error {
	if done := n.committing.Load(); done != nil {
		select {
		case <-*done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// awaitCommit makes a vCPU wait until its UEFI variables are stored, for space on a disk, and for an overdue
// checkpoint. The vCPU can be paused meanwhile. It reports whether the vCPU continues.
func (c *cpu) awaitCommit() bool {
	b := c.board
	for b.gate.pass() {
		done := cmp.Or(b.vm.nvram.committing.Load(), b.diskStall.ended.Load())
		for _, p := range b.allPrimaries() {
			done = cmp.Or(done, p.stall.Load())
		}
		if done == nil {
			return true
		}
		select {
		case <-*done:
		case <-b.gate.closing():
		case <-time.After(deadlineCheck):
			if b.overdue() {
				b.expire()
			}
		}
	}
	return false
}
