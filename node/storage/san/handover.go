package san

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/internal/wait"
	"ringo/storage/block"
)

// reservationsOf are those of the LUNs that a VM writes to.
func (m *Manager) reservationsOf(v *Owner) (all []*reservation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.writer == v {
			all = append(all, u.reservation)
		}
	}
	return all
}

// CheckReserved fails if a VM writes to a LUN whose reservation cannot be read, as on a target without any.
func (m *Manager) CheckReserved(ctx context.Context, v *Owner) error {
	for _, r := range m.reservationsOf(v) {
		if _, err := r.lun.disk.Fences(ctx); err != nil {
			return fmt.Errorf("the reservation of its LUN %s, which failover needs: %w", r.lun.name, err)
		}
	}
	return nil
}

// SetHA changes the kind of a paused VM's reservations. It leaves the LUNs of an HA VM unreserved, for the
// cluster to take by Writable.
func (m *Manager) SetHA(ctx context.Context, v *Owner, ha bool) {
	m.mu.Lock()
	was := v.HA
	v.HA = ha
	m.mu.Unlock()
	if was == ha {
		return
	}
	for _, r := range m.reservationsOf(v) {
		guard := m.guardOf(v, r.lun)
		r.op.Lock()
		r.guard.Store(&guard)
		err := r.lun.disk.Unfence(ctx)
		if !ha {
			err = guard.Reserve(ctx, r.vm, r.lun.disk)
		}
		r.op.Unlock()
		if err != nil && !ha {
			r.lost(err)
		}
	}
}

// TakeOver reserves the LUNs of a VM without HA that has migrated here, and preempts its source. It tries until
// ctx ends.
func (m *Manager) TakeOver(ctx context.Context, v *Owner) error {
	for _, r := range m.reservationsOf(v) {
		for err := r.preempt(ctx); err != nil; err = r.preempt(ctx) {
			if !wait.Sleep(ctx, restorePause) {
				return fmt.Errorf("LUN %s: %w", r.lun.name, err)
			}
		}
	}
	return nil
}

func (r *reservation) preempt(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reserveTime)
	defer cancel()
	d, own := r.lun.disk, r.lun.ownKey()
	f, err := d.Fences(ctx)
	if errors.Is(err, block.ErrUnsupported) { // the source has run without a reservation too
		return nil
	}
	if err != nil {
		return err
	}
	victims := slices.DeleteFunc(append(f.Keys, f.Owner), func(key uint64) bool { return key == 0 || key == own })
	if slices.ContainsFunc(victims, func(key uint64) bool { return key&OwnKey == 0 }) {
		return fmt.Errorf("%w: an HA VM has it", block.ErrFenced)
	}
	return d.Fence(ctx, own, victims...)
}
