package scsi

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// Evict implements block.Registry.
func (r *Registry) Evict(ctx context.Context, keys ...uint64) error {
	err := r.preempt(ctx, &eviction{keys: keys, abort: true})
	return r.d.abortResult(err, err != nil && errors.Is(err, ctx.Err()))
}

// Sweep implements block.Registry.
func (r *Registry) Sweep(ctx context.Context, keys ...uint64) error {
	return r.preempt(ctx, &eviction{keys: keys})
}

// eviction is the progress of an Evict or Sweep, which may go on by another session.
type eviction struct {
	own      uint64
	keys     []uint64
	abort    bool            // the keys' commands have to end too
	aborted  map[uint64]bool // keys whose commands have ended since they were last seen registered
	plain    bool            // the target has no PREEMPT AND ABORT
	failures int             // of PREEMPT AND ABORT
}

func (r *Registry) preempt(ctx context.Context, e *eviction) error {
	d := r.d
	if !d.fencing.lock(ctx.Done()) {
		return ctx.Err()
	}
	defer d.fencing.unlock()
	d.mu.Lock()
	e.own, e.aborted = r.key, map[uint64]bool{}
	state := r.state
	d.mu.Unlock()
	switch {
	case state.Registered == 0:
		return fmt.Errorf("%w: this node is not registered", block.ErrFenced)
	case slices.Contains(e.keys, 0) || slices.Contains(e.keys, e.own):
		return fmt.Errorf("keys %#x: want neither 0 nor this node's own", e.keys)
	}
	err := onAny(ctx, r.sessions(r.registered), func(s *Session) error { return e.run(ctx, s) })
	if errors.Is(err, block.ErrFenced) {
		d.mu.Lock()
		r.refused = e.own
		r.loseKey(err.Error())
		d.mu.Unlock()
	}
	return err
}

// run takes one step after the other, each chosen by what the target reports. Some targets remove one
// registration of a key at a time.
func (e *eviction) run(ctx context.Context, s *Session) error {
	const stepsPerKey = 32
	var refused error
	record := s.d.config.Aborts
	for range stepsPerKey * (1 + len(e.keys)) {
		f, err := s.readReservation()
		if err != nil {
			return err
		}
		left := slices.IndexFunc(e.keys, func(k uint64) bool { return slices.Contains(f.Keys, k) })
		unproven := e.abort && (record.Doubt() || slices.ContainsFunc(e.keys, func(k uint64) bool { return !e.aborted[k] }))
		switch {
		case !slices.Contains(f.Keys, e.own):
			return fmt.Errorf("%w: key %#x is not registered", block.ErrFenced, e.own)
		case f.Owner != 0 && left < 0 && !unproven:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case f.Owner == 0:
			clear(e.aborted) // meanwhile the target has admitted anybody's writes
			err = s.reserveOut(actReserve, e.own, 0)
		case left >= 0:
			err = e.preempt(s, e.keys[left])
		default:
			record.SetDoubt(true)
			if err = s.proveAborts(ctx); err == nil {
				for _, k := range e.keys {
					e.aborted[k] = true
				}
			}
		}
		if errors.Is(err, block.ErrFenced) {
			refused = err // another node was faster, or our key is gone: the next round shows which
		} else if err != nil {
			return fmt.Errorf("the target does not preempt keys %#x: %w", e.keys, err)
		}
	}
	if refused != nil {
		return fmt.Errorf("%w: the target lists key %#x, and refuses its commands", refused, e.own)
	}
	return errIgnored
}

// preempt removes a key's registrations, and aborts their commands if the target can.
func (e *eviction) preempt(s *Session, key uint64) error {
	e.aborted[key] = false
	if !e.plain {
		err := s.preemptAbort(e.own, key)
		if e.plain = errors.Is(err, block.ErrUnsupported); !e.plain {
			e.aborted[key] = err == nil
			return s.tolerateAbortFailure(err, &e.failures)
		}
	}
	return s.reserveOut(actPreempt, e.own, key)
}

// WriteUnchecked implements block.UncheckedWriter.
func (r *Registry) WriteUnchecked(ctx context.Context, sector []byte, offset uint64) error {
	info := r.Info()
	size := uint64(info.Sector)
	if err := info.Check(&block.Request{Op: block.Write, Offset: offset, Length: size, Pieces: [][]byte{sector}}); err != nil {
		return err
	}
	err := block.ErrNotSent
	for _, s := range r.sessions(func(s *Session) bool { return s.up() && s.enrolled != 0 }) {
		err = s.repeatAborted(ctx, func(s *Session) error {
			_, err := s.Exec(blocks(scsiproto.OpWrite16, offset/size, 1), nil, sector)
			return err
		})
		if !errors.Is(err, block.ErrFenced) {
			break
		}
	}
	return err
}
