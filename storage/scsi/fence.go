package scsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// A successful PREEMPT AND ABORT does not cover the nodes that its victim had preempted before. So a Fence
// preempts under a provisional form of its key, and registers the key itself when its aborts are proven.
// Whoever finds a provisional key resets the LUN. Other takeovers do without, since a reset disturbs all
// users of the LUN, and LIO in Linux 6.1 often never ends one that meets a write.
const (
	provisionalTag  = 0x7ffe << 48
	provisionalMask = 0xffff << 48
)

func isProvisional(key uint64) bool { return key&provisionalMask == provisionalTag }

// provisional returns the provisional form of a key, or the key if it is too large to have one.
func provisional(key uint64) uint64 {
	if key&provisionalMask != 0 {
		return key
	}
	return key | provisionalTag
}

// final is the inverse of provisional.
func final(key uint64) uint64 {
	if isProvisional(key) {
		return key &^ provisionalMask
	}
	return key
}

// finalKeys hides the provisional forms.
func finalKeys(f block.Fences) block.Fences {
	all := block.Fences{Owner: final(f.Owner)}
	for _, k := range f.Keys {
		if !slices.Contains(all.Keys, final(k)) {
			all.Keys = append(all.Keys, final(k))
		}
	}
	return all
}

// fence is the progress of a Fence, which may go on by another session.
type fence struct {
	key  uint64
	own  uint64 // the form of key that was sent last; 0 before the first
	last uint64 // of this disk's last Fence, unless it has lost that
	out  []uint64

	preempted bool // a PREEMPT was sent
	reset     bool // an abort of this Fence, or of an earlier one of any node, may be unproven
	failures  int  // of PREEMPT AND ABORT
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
	err := d.abortResult(d.onBestPath(ctx, func(s *Session) error { return f.run(ctx, s) }), false)
	if err != nil && f.own != 0 {
		_ = d.onBestPath(ctx, f.undo) // else the audit finds out
	}
	d.mu.Lock()
	d.changing = false
	if err == nil {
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
func (f *fence) run(ctx context.Context, s *Session) error {
	for i := range 64 {
		now, err := s.readReservation()
		if err != nil {
			return err
		}
		victims := slices.DeleteFunc(slices.Clone(now.Keys), func(k uint64) bool { return final(k) == f.key })
		if k := slices.IndexFunc(victims, func(k uint64) bool { return !slices.Contains(f.out, final(k)) }); k >= 0 {
			return fmt.Errorf("%w: key %#x has it", block.ErrFenced, final(victims[k]))
		}
		if f.own == 0 {
			s.d.failOvertaken(f.key, final(now.Owner))
		}
		f.reset = f.reset || s.d.config.Aborts.Doubt() || slices.ContainsFunc(now.Keys, f.mayBeUnproven)
		own := cmp.Or(f.own, f.key)
		if f.reset || slices.ContainsFunc(victims, func(k uint64) bool { return k != f.last }) {
			own = provisional(f.key)
		}
		other := slices.IndexFunc(now.Keys, func(k uint64) bool { return k != own })
		switch {
		case i == 0 || own != f.own:
			err = f.register(s, own)
		case other >= 0:
			if err = f.preempt(s, now.Keys[other]); errors.Is(err, block.ErrFenced) && slices.Contains(now.Keys, own) {
				err = nil // that key, or ours, has gone meanwhile: the next round shows which
			}
		case now.Owner != own:
			err = s.reserveOut(actReserve, own, 0)
		case f.reset:
			err = s.proveAborts(ctx)
			f.reset = err != nil
		case own != f.key:
			err = f.register(s, f.key)
		default:
			return nil
		}
		if err != nil {
			return fmt.Errorf("the target does not reserve the LUN: %w", err)
		}
	}
	return fmt.Errorf("%w: the target acknowledges each change of the reservation, and does not make it", block.ErrFenced)
}

// failOvertaken fails the writes of a disk that has lost the LUN unnoticed, before a Fence takes it again. They are
// older than what the intervening owner wrote, and must not overwrite it.
func (d *Disk) failOvertaken(key, owner uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if had := max(d.key, d.held); had != 0 && owner != had && (owner != 0 || key != had) {
		d.failWrites(fmt.Errorf("%w: key %#x has lost it", block.ErrFenced, had))
	}
}

// mayBeUnproven reports whether a registered key may be left from another Fence that has failed.
func (f *fence) mayBeUnproven(key uint64) bool {
	if final(key) == f.key {
		return key != f.key && f.own == 0
	}
	return key != f.last && provisional(key) == key
}

// register sends a form of the key by all paths.
func (f *fence) register(s *Session, form uint64) error {
	f.own = form
	return s.d.register(form)
}

// preempt removes a key, and aborts its commands if the target can.
func (f *fence) preempt(s *Session, victim uint64) error {
	f.preempted = true
	err := s.preemptAbort(f.own, victim)
	if !errors.Is(err, block.ErrUnsupported) {
		return s.tolerateAbortFailure(err, &f.failures)
	}
	s.d.config.Aborts.SetDoubt(true)
	return s.reserveOut(actPreempt, f.own, victim)
}

// undo unregisters the key of a Fence that has failed, unless that could release the reservation that
// keeps a preempted node out. The earlier key is restored only if the reservation is still ours:
// otherwise it would let this node write to the disk of the node that has preempted it.
func (f *fence) undo(s *Session) error {
	s.d.mu.Lock()
	last := s.d.key
	s.d.mu.Unlock()
	guarding := f.preempted || f.reset && last == 0
	if last == 0 && !guarding {
		return s.d.register(0)
	}
	now, err := s.readReservation()
	switch now = finalKeys(now); {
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
