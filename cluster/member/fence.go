package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/agent/shared"
	"ringo/cluster/core/state"
	"ringo/node/storage/san"
	"ringo/storage/block"
)

const (
	// fenceTimeout is how long fencing may take.
	fenceTimeout = 5 * time.Second
	fenceTries   = 3
	// unfencedTimeout is how long a frozen VM waits for its LUNs before its memory is dropped.
	unfencedTimeout = 30 * time.Second
)

var errNoLease = errors.New("this node's lease has run out")

var _ san.Guard = (*host)(nil)

// Fence implements agent.Host, for a VM that is frozen at the end of a live migration or a transfer. One
// that is off gets its LUNs by Reserve.
func (h *host) Fence(v *state.VM) error {
	ctx, cancel := context.WithTimeout(context.Background(), fenceTimeout)
	defer cancel()
	if err := h.awaitTransfer(ctx, v.Name); err != nil {
		return err
	}
	g := h.lockVM(v)
	defer g.op.Unlock()
	return h.fence(g, v)
}

// fence does the work of Fence. The caller holds op.
func (h *host) fence(g *haVM, v *state.VM) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), fenceTimeout)
	defer cancel()
	for _, d := range h.node.SAN.Writable(v.Key()) {
		if err = h.fenceLUN(ctx, v.Key(), d, v.Epoch); err != nil {
			break
		}
	}
	switch {
	case err == nil:
	case g.unfencedSince.IsZero():
		h.node.Log.Warnf("VM %s: its disk cannot be taken yet: %v", v.Name, err)
		g.unfencedSince = time.Now()
		return err
	case time.Since(g.unfencedSince) < unfencedTimeout:
		return err
	default:
		// Run restarts it, and if that fails too, it fails over.
		h.node.Log.Errorf("VM %s: is turned off, because its LUN cannot be fenced: %v", v.Name, err)
		if g.vm != nil {
			h.node.HA.Destroy(g.vm)
			h.forget(g)
		}
		h.node.HA.CancelIncoming(v.Key(), v.Epoch)
	}
	g.unfencedSince = time.Time{}
	return nil
}

// fenceLUN preempts the reservations of a VM's earlier owners on a LUN. It never preempts another VM's reservation.
func (h *host) fenceLUN(ctx context.Context, vm string, d block.Shared, epoch uint64) (err error) {
	for range 1 + fenceTries { // the last owner may change something at the same time
		err = shared.Fence(ctx, d, epoch, func(keys []uint64) error {
			if slices.ContainsFunc(keys, func(key uint64) bool { return key&san.OwnKey != 0 }) {
				return fmt.Errorf("%w: a VM that is not protected has it", block.ErrFenced)
			}
			if other := h.keyHolder(keys, vm); other != "" {
				return fmt.Errorf("%w: VM %s has it", block.ErrFenced, other)
			}
			return nil
		})
		if !errors.Is(err, block.ErrFenced) {
			break
		}
	}
	return err
}

// keyHolder names a VM, other than the one with the key except, whose current epoch is one of the reservation keys.
func (h *host) keyHolder(keys []uint64, except string) string {
	name, _ := agent.Read(h.cluster, func(view agent.View) (name string) {
		for _, v := range view.VMs {
			if v.Key() != except && v.Owner != "" && slices.Contains(keys, v.Epoch) {
				name = v.Name
			}
		}
		return name
	})
	return name
}

// lease returns the epoch in which this node owns a VM, and the end of its lease.
func (h *host) lease(vm string) (epoch uint64, until time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if g := h.vms[vm]; g != nil {
		return g.epoch, g.until
	}
	return 0, time.Time{}
}

// Reserve implements san.Guard.
func (h *host) Reserve(ctx context.Context, vm string, d block.Shared) error {
	epoch, _ := h.lease(vm)
	return h.fenceLUN(ctx, vm, d, epoch)
}

// Restore implements san.Guard. A LUN without a reservation says nothing about who held it
// meanwhile, so only the lease entitles this node to it.
func (h *host) Restore(ctx context.Context, vm string, d block.Shared) error {
	epoch, until := h.lease(vm)
	if !time.Now().Before(until) {
		return errNoLease
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	return h.fenceLUN(ctx, vm, d, epoch)
}

// Lost implements san.Guard.
func (h *host) Lost(vm string, why error) { h.evict(vm, why) }

// Release implements san.Guard. If the VM has another owner, that one is about to take the
// reservation, which keeps this node's late writes out until then.
func (h *host) Release(ctx context.Context, vm string, d block.Shared) {
	mine, _ := agent.Read(h.cluster, func(view agent.View) bool {
		return view.VMs[vm] != nil && view.VMs[vm].Owner == h.self
	})
	if mine {
		_ = d.Unfence(ctx) // the next owner preempts it in any case
	}
}

// ReleaseLUN clears the reservation of a LUN, unless an HA VM holds it.
func (m *Member) ReleaseLUN(ctx context.Context, lun string) error {
	return m.c.Node.SAN.Release(ctx, lun, func(keys []uint64) error {
		if s := m.session(); s != nil {
			if vm := s.host.keyHolder(keys, ""); vm != "" {
				return fmt.Errorf("LUN %s: %w by VM %s; stop it first", lun, state.ErrInUse, vm)
			}
		}
		return nil
	})
}
