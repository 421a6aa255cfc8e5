package iscsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// fence is the progress of a Fence, which may go on by another session.
type fence struct {
	key  uint64
	last uint64 // of this disk's last Fence, unless it has lost that
	out  []uint64

	registered bool // key was sent
	preempted  bool // a PREEMPT was sent
	// reset says that the LUN has had an earlier owner. Even a successful abort does not cover those whom
	// that one has preempted, and nothing shows whether its own Fence was completed.
	reset    bool
	failures int // of PREEMPT AND ABORT
}

// Fence implements block.Shared.
func (d *Disk) Fence(ctx context.Context, key uint64, out ...uint64) error {
	if key == 0 || slices.Contains(out, key) {
		return fmt.Errorf("key %#x: want one that is not 0, and not of those who are to lose the disk", key)
	}
	if !d.fencing.lock(ctx.Done()) {
		return fmt.Errorf("%w: %w", ErrNoPath, ctx.Err())
	}
	defer d.fencing.unlock()
	d.mu.Lock()
	d.changing = true
	f := &fence{key: key, last: d.key, out: out}
	d.mu.Unlock()
	err := d.abortResult(d.onBestPath(ctx, func(s *session) error { return f.run(ctx, s) }), false)
	if err != nil && f.registered {
		_ = d.onBestPath(ctx, f.undo) // else the audit finds out
	}
	d.mu.Lock()
	if d.changing = false; err == nil {
		d.setOwned(key)
	}
	d.revalidate()
	d.wake()
	d.mu.Unlock()
	d.audit()
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(err, d.fenced)
}

// run preempts the keys in out until no other is left, and reserves the LUN. Some targets remove one
// registration of a key at a time.
func (f *fence) run(ctx context.Context, s *session) error {
	for i := range 64 {
		now, err := s.readReservation()
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(now.Keys), func(k uint64) bool { return k == f.key })
		foreign := slices.IndexFunc(others, func(k uint64) bool { return !slices.Contains(f.out, k) })
		switch {
		case foreign >= 0:
			return fmt.Errorf("%w: key %#x has it", block.ErrFenced, others[foreign])
		case i == 0:
			err = f.register(s, now)
		case len(others) > 0:
			if err = f.preempt(s, others[0]); errors.Is(err, block.ErrFenced) && slices.Contains(now.Keys, f.key) {
				err = nil // that key, or ours, has gone meanwhile: the next round shows which
			}
		case now.Owner != f.key:
			err = s.reserveOut(actReserve, f.key, 0)
		case f.reset || s.d.config.Aborts.Doubt():
			err = s.proveAborts(ctx)
			f.reset = err != nil
		default:
			return nil
		}
		if err != nil {
			return fmt.Errorf("the target does not reserve the LUN: %w", err)
		}
	}
	return fmt.Errorf("%w: the target acknowledges each change of the reservation, and does not make it", block.ErrFenced)
}

// register sends the key. A key that is registered already may be left from a Fence that has failed.
func (f *fence) register(s *session, before block.Fences) error {
	if !f.registered {
		f.reset = f.key != f.last && slices.Contains(before.Keys, f.key) ||
			slices.ContainsFunc(f.out, func(k uint64) bool { return k != f.last })
	}
	f.registered = true
	return s.d.register(f.key)
}

// preempt removes a key, and aborts its commands if the target can.
func (f *fence) preempt(s *session, victim uint64) error {
	f.preempted, f.reset = true, true
	err := s.preemptAbort(f.key, victim)
	if !errors.Is(err, block.ErrUnsupported) {
		return s.tolerateAbortFailure(err, &f.failures)
	}
	s.d.config.Aborts.SetDoubt(true)
	return s.reserveOut(actPreempt, f.key, victim)
}

// undo unregisters the key of a Fence that has failed, unless that could release the reservation that
// keeps a preempted node out. The earlier key is restored only if the reservation is still ours:
// otherwise it would let this node write to the disk of the node that has preempted it.
func (f *fence) undo(s *session) error {
	s.d.mu.Lock()
	last := s.d.key
	s.d.mu.Unlock()
	guarding := f.preempted || f.reset && last == 0
	if last == 0 && !guarding {
		return s.d.register(0)
	}
	now, err := s.readReservation()
	switch {
	case errors.Is(err, block.ErrFenced):
		last = 0
	case err != nil:
		return err
	case guarding && now.Owner == f.key, f.preempted && slices.Contains(f.out, now.Owner): // the PREEMPT may still arrive
		return nil
	case now.Owner != last && now.Owner != f.key:
		last = 0
	}
	return s.d.register(last)
}
