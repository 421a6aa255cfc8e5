package san

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/internal/wait"
	"ringo/storage/block"
)

// reservationsOf returns the reservations of the LUNs to which a VM writes.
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

// Unreserve releases the LUNs of a paused VM whose HA is being turned on or off. Neither kind of owner preempts the
// other kind's key, so a crash must not leave the old key behind. It fails on a target without reservations, since
// failover needs them.
func (m *Manager) Unreserve(ctx context.Context, v *Owner) error {
	for _, r := range m.reservationsOf(v) {
		r.op.Lock()
		_, err := r.lun.disk.Fences(ctx)
		if err == nil {
			err = r.lun.disk.Unfence(ctx)
		}
		r.op.Unlock()
		if err != nil {
			return fmt.Errorf("the reservation of its LUN %s: %w", r.lun.name, err)
		}
	}
	return nil
}

// SetHA is called after Unreserve. For a VM without HA it reserves the LUNs again. For an HA VM the cluster does that;
// see Writable.
func (m *Manager) SetHA(ctx context.Context, v *Owner, ha bool) {
	m.mu.Lock()
	v.HA = ha
	m.mu.Unlock()
	for _, r := range m.reservationsOf(v) {
		guard := m.guardOf(v, r.lun)
		r.op.Lock()
		var err error
		r.guard.Store(&guard)
		if !ha {
			err = guard.Reserve(ctx, r.vm, r.lun.disk)
		}
		r.op.Unlock()
		if err != nil {
			r.lost(err)
		}
	}
}

// TakeOver reserves the LUNs of a VM without HA that has migrated to this node, and preempts the source's key. It
// retries until ctx ends.
func (m *Manager) TakeOver(ctx context.Context, v *Owner) error {
	for _, r := range m.reservationsOf(v) {
		for err := r.lun.preempt(ctx); err != nil; err = r.lun.preempt(ctx) {
			if !wait.Sleep(ctx, restorePause) {
				return fmt.Errorf("LUN %s: %w", r.lun.name, err)
			}
		}
	}
	return nil
}

// preempt takes the reservation from the VMs without HA of other nodes.
func (u *lun) preempt(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, reserveTime)
	defer cancel()
	d, own := u.disk, u.ownKey()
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

// Seize reserves a LUN for this node, and so fences the lost node whose VM without HA has written to it. The next VM
// that starts here gets the reservation. fenced is false if the target has no reservations.
func (m *Manager) Seize(ctx context.Context, name string) (fenced bool, err error) {
	u, err := m.open(ctx, name, releaser)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, m.close(u)) }()
	if _, err := u.disk.Fences(ctx); errors.Is(err, block.ErrUnsupported) {
		return false, nil
	}
	return true, u.preempt(ctx)
}
