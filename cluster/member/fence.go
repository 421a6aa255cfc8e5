package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/cluster/agent/shared"
	"ringo/cluster/core/state"
	"ringo/node/storage/san"
	"ringo/storage/block"
)

const (
	// fenceTime is how long a disk may take to lock others out.
	fenceTime  = 5 * time.Second
	fenceTries = 3
	// unfencedTime is how long a frozen VM waits for its LUNs before its memory is dropped.
	unfencedTime = 30 * time.Second
)

var errNoLease = errors.New("this node's lease has run out")

var _ san.Guard = (*host)(nil)

// Fence implements agent.Host, for a VM that is frozen at the end of a live migration. One
// that is off gets its LUNs by Reserve.
func (h *host) Fence(v *state.VM) error {
	g := h.enter(v)
	defer g.op.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), fenceTime)
	defer cancel()
	var err error
	for _, d := range h.node.SAN.Writable(v.Name) {
		if err = h.fence(ctx, v.Name, d, v.Epoch); err != nil {
			break
		}
	}
	switch {
	case err == nil:
	case g.unfenced.IsZero():
		h.node.Log.Warnf("VM %s: its disk cannot be taken yet: %v", v.Name, err)
		g.unfenced = time.Now()
		return err
	case time.Since(g.unfenced) < unfencedTime:
		return err
	default:
		// Run starts it anew, and if that fails too, another node gets it.
		h.node.Log.Errorf("VM %s: is turned off, because its disk cannot be taken: %v", v.Name, err)
		if g.vm != nil {
			h.node.HA.Destroy(g.vm)
			h.forget(g)
		}
		h.node.HA.CancelIncoming(v.Name, v.Epoch)
	}
	g.unfenced = time.Time{}
	return nil
}

// fence takes a LUN from the earlier owners of a VM, but from no other VM.
func (h *host) fence(ctx context.Context, vm string, d block.Shared, epoch uint64) (err error) {
	for range 1 + fenceTries { // the last owner may change something at the same time
		err = shared.Fence(ctx, d, epoch, func(keys []uint64) error {
			if slices.ContainsFunc(keys, func(key uint64) bool { return key&san.OwnKey != 0 }) {
				return fmt.Errorf("%w: a VM that is not protected has it", block.ErrFenced)
			}
			if other := h.holder(keys, vm); other != "" {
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

// holder names a VM other than the given one that holds one of the keys now.
func (h *host) holder(keys []uint64, except string) (name string) {
	h.view(func(s *state.State) {
		for _, v := range s.VMs {
			if v.Name != except && v.Owner != "" && slices.Contains(keys, v.Epoch) {
				name = v.Name
			}
		}
	})
	return name
}

// term gives the epoch in which this node has a VM, and the end of its lease.
func (h *host) term(vm string) (epoch uint64, until time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if g := h.vms[vm]; g != nil {
		return g.epoch, g.until
	}
	return 0, time.Time{}
}

// Reserve implements node.Guard.
func (h *host) Reserve(ctx context.Context, vm string, d block.Shared) error {
	epoch, _ := h.term(vm)
	return h.fence(ctx, vm, d, epoch)
}

// Restore implements node.Guard. A LUN without a reservation says nothing about who had it
// meanwhile, so only the lease entitles this node to it.
func (h *host) Restore(ctx context.Context, vm string, d block.Shared) error {
	epoch, until := h.term(vm)
	if !time.Now().Before(until) {
		return errNoLease
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	return h.fence(ctx, vm, d, epoch)
}

// Lost implements node.Guard.
func (h *host) Lost(vm string, why error) { h.evict(vm, why) }

// Release implements node.Guard. If the VM has another owner, that one is about to take the
// reservation, which keeps this node's late writes out until then.
func (h *host) Release(ctx context.Context, vm string, d block.Shared) {
	mine := false
	h.view(func(s *state.State) { mine = s.VMs[vm] != nil && s.VMs[vm].Owner == h.self })
	if mine {
		_ = d.Unfence(ctx) // the next owner preempts it in any case
	}
}

// ReleaseLUN is node.Node.ReleaseLUN, unless a VM of the cluster holds the reservation.
func (m *Member) ReleaseLUN(ctx context.Context, lun string) error {
	return m.c.Node.SAN.Release(ctx, lun, func(keys []uint64) error {
		if s := m.session(); s != nil {
			if vm := s.host.holder(keys, ""); vm != "" {
				return fmt.Errorf("LUN %s: %w by VM %s; turn it off first", lun, state.ErrInUse, vm)
			}
		}
		return nil
	})
}
