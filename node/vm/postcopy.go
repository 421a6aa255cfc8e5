package vm

import (
	"context"
	"slices"
	"sync/atomic"

	"ringo/hv"
	"ringo/memory"
	"ringo/node/log"
)

// postCopy holds the source and destination sides of a VM's latest post-copy migrations, or nil.
type postCopy struct {
	remainder atomic.Pointer[hv.Remainder] // from this node
	missing   atomic.Pointer[hv.Missing]   // to this node
}

// StartPostCopy switches to post-copy. From then on the cluster's removal of the VM, a drain and the
// node's shutdown wait until the Remainder is closed.
func (o *Outgoing) StartPostCopy() *hv.Remainder {
	r := o.MigrationSource.StartPostCopy()
	o.vm.postCopy.remainder.Store(r)
	o.vm.log.Logf(log.LevelInfo, "VM %s: its migration does not converge, and switches to post-copy", o.vm.Name())
	return r
}

// StartPostCopy marks the pages that will arrive by post-copy.
func (in *Incoming) StartPostCopy(ranges []memory.Range) (*hv.Missing, error) {
	m, err := in.MigrationDestination.StartPostCopy(ranges)
	in.vm.postCopy.missing.Store(m)
	return m, err
}

// AwaitMemory waits until no memory of the VM is at the source of a post-copy migration.
func (v *VM) AwaitMemory(ctx context.Context) error {
	if m := v.postCopy.missing.Load(); m != nil {
		return await(ctx, m.Done())
	}
	return nil
}

// retire waits until the destination of a post-copy migration has fetched all that it needs of the frozen VM's memory.
func (v *VM) retire() {
	r := v.postCopy.remainder.Load()
	if r == nil || v.machine().State() != hv.StatePaused {
		return
	}
	if err := r.Commit(); err != nil {
		v.log.Logf(log.LevelError, "VM %s: %v", v.Name(), err)
	}
	<-r.Done()
}

// AwaitPostCopy waits until no other node needs memory from this one, and the migrated VMs are removed.
func (m *Manager) AwaitPostCopy(ctx context.Context) error {
	w := m.Watch()
	defer w.Close()
	for _, v := range m.List() {
		r := v.postCopy.remainder.Load()
		if r == nil {
			continue
		}
		if err := await(ctx, r.Done()); err != nil {
			return err
		}
		for r.Committed() && slices.Contains(m.HAVMs(), v) {
			if err := await(ctx, w.C); err != nil {
				return err
			}
		}
	}
	return nil
}

func await(ctx context.Context, c <-chan struct{}) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
