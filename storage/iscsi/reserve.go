package iscsi

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

// Service actions of PERSISTENT RESERVE OUT.
const (
	actReserve      = 1
	actRelease      = 2
	actClear        = 3 // nobody is registered any more
	actPreempt      = 4
	actPreemptAbort = 5
	actIgnore       = 6 // register, whatever was registered before
)

// registrantsOnly is the type of our reservations: write exclusive, registrants only.
const registrantsOnly = 5

// reserveOut changes who has the unit. key is that of this path, other the one that the
// action is about.
func (s *session) reserveOut(action byte, key, other uint64) error {
	return s.reserveOutWith(action, key, other, 0)
}

func (s *session) reserveOutWith(action byte, key, other uint64, flags byte) error {
	p := make([]byte, 24)
	p[20] = flags
	binary.BigEndian.PutUint64(p, key)
	binary.BigEndian.PutUint64(p[8:], other)
	_, err := s.ask(cdb{0: reserveOut, 1: action, 2: registrantsOnly, 8: byte(len(p))}, nil, p)
	return err
}

// unregistered recognises LIO's answer to RESERVE, RELEASE or CLEAR by a session without a
// registration, where SPC has RESERVATION CONFLICT.
func (s sense) unregistered(c cdb) bool {
	return c[0] == reserveOut && c[1] <= actClear && s.key == keyNotReady && s.code == codeLinkFailure
}

// register gives the session a key; 0 takes it back. It asks the target to keep
// reservations through a loss of power (APTPL), also when it unregisters: the last such
// command decides for the whole LUN, and so for its next owner.
func (s *session) register(key uint64) error {
	const aptpl = 1
	err := s.reserveOutWith(actIgnore, 0, key, aptpl)
	if errors.Is(err, block.ErrUnsupported) {
		if err = s.reserveOut(actIgnore, 0, key); err == nil {
			s.d.volatile.Do(func() {
				s.d.config.Log("iSCSI: %s: the target does not keep reservations through a restart (APTPL)", s.d.config.Target)
			})
		}
	}
	if err != nil {
		return fmt.Errorf("the target does not register this node: %w", err)
	}
	return nil
}

// fences asks who has the unit.
func (s *session) fences() (f block.Fences, err error) {
	const readKeys, readReservation = 0, 1
	b := make([]byte, 8+8*1024)
	read := func(action byte) ([]byte, error) {
		n, err := s.ask(cdb{0: reserveIn, 1: action, 7: byte(len(b) >> 8), 8: byte(len(b))}, b)
		if err != nil {
			return nil, fmt.Errorf("the target does not tell who has the unit: %w", err)
		}
		if n < 8 {
			return nil, fmt.Errorf("%w: the target tells %d bytes about who has the unit", block.ErrMedium, n)
		}
		return b[8:min(uint64(n), 8+uint64(binary.BigEndian.Uint32(b[4:])))], nil
	}
	keys, err := read(readKeys)
	for ; len(keys) >= 8; keys = keys[8:] {
		f.Keys = append(f.Keys, binary.BigEndian.Uint64(keys))
	}
	if err != nil {
		return f, err
	}
	slices.Sort(f.Keys)
	f.Keys = slices.Compact(f.Keys)
	held, err := read(readReservation)
	if len(held) >= 14 {
		f.Owner = binary.BigEndian.Uint64(held)
		if kind := held[13] & 0xf; kind != registrantsOnly {
			return f, fmt.Errorf("%w: key %#x has a reservation of another type, %d", block.ErrFenced, f.Owner, kind)
		}
	}
	return f, err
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
	d.mu.Unlock()
	registered := false
	err := d.by(ctx, func(s *session) error { return s.fence(key, out, &registered) })
	if err != nil && registered {
		_ = d.by(ctx, func(s *session) error { return s.undoFence(key) }) // else the audit finds out
	}
	d.mu.Lock()
	if d.changing = false; err == nil {
		d.own(key)
	}
	d.doubt()
	d.wake()
	d.mu.Unlock()
	d.audit()
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(err, d.fenced)
}

// undoFence takes back the key of a Fence that has failed. The key from before returns
// only if the reservation is still ours: else it would let this node write to the disk of
// the node that has preempted it.
func (s *session) undoFence(key uint64) error {
	s.d.mu.Lock()
	last := s.d.key
	s.d.mu.Unlock()
	if last != 0 {
		f, err := s.fences()
		if err != nil && !errors.Is(err, block.ErrFenced) {
			return err
		}
		if err != nil || f.Owner != last && f.Owner != key {
			last = 0
		}
	}
	return s.d.register(last)
}

// register gives each path that is there a key. 0 takes it back. Paths that are down, or
// whose ports take no such command now, are enrolled when they are back.
func (d *Disk) register(key uint64) error {
	var first error
	for _, s := range d.sessions() {
		if err := s.register(key); err != nil && !s.lost() && !isIdle(err) {
			first = cmp.Or(first, err)
		}
	}
	return first
}

// fence reserves the unit and goes on until nobody else is left. Some targets take away
// one registration of a key at a time. registered is set when the key is sent.
func (s *session) fence(key uint64, out []uint64, registered *bool) error {
	for i := range 64 {
		f, err := s.fences()
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(f.Keys), func(k uint64) bool { return k == key })
		stranger := slices.IndexFunc(others, func(k uint64) bool { return !slices.Contains(out, k) })
		switch {
		case stranger >= 0:
			return fmt.Errorf("%w: key %#x has it", block.ErrFenced, others[stranger])
		case i == 0:
			*registered = true
			err = s.d.register(key)
		case len(others) > 0:
			if err = s.evict(key, others[0]); errors.Is(err, block.ErrFenced) && slices.Contains(f.Keys, key) {
				err = nil // that key, or ours, has gone meanwhile: the next round shows which
			}
		case s.d.resetDue:
			err = s.reset(context.Background())
			s.d.resetDue = err != nil
		case f.Owner == key:
			return nil
		default:
			err = s.reserveOut(actReserve, key, 0)
		}
		if err != nil {
			return fmt.Errorf("the target does not reserve the unit: %w", err)
		}
	}
	return fmt.Errorf("%w: the target says each time that it has changed who has the unit, and has not", block.ErrFenced)
}

// evict takes the unit from a node, with all that it has under way there. Where the target
// has no PREEMPT AND ABORT, a reset has to follow.
func (s *session) evict(key, other uint64) error {
	err := s.reserveOut(actPreemptAbort, key, other)
	if !errors.Is(err, block.ErrUnsupported) {
		return err
	}
	s.d.resetDue = true
	return s.reserveOut(actPreempt, key, other)
}

// Unfence implements block.Shared.
func (d *Disk) Unfence(ctx context.Context) error {
	if !d.fencing.lock(ctx.Done()) {
		return fmt.Errorf("%w: %w", ErrNoPath, ctx.Err())
	}
	defer d.fencing.unlock()
	d.mu.Lock()
	key := d.key
	d.key, d.changing = 0, true
	d.failHeld()
	d.mu.Unlock()
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.changing = false
		d.wake()
	}()
	if key == 0 {
		return nil
	}
	return d.by(ctx, func(s *session) error { return s.unfence(key) })
}

// unfence ends the reservation of a key, and removes its registrations.
func (s *session) unfence(key uint64) error {
	for registered := false; ; registered = true {
		f, err := s.fences()
		if err != nil {
			return err
		}
		if !slices.Equal(f.Keys, []uint64{key}) {
			return errors.Join(s.reserveOut(actRelease, key, 0), s.d.register(0))
		}
		// Lost sessions of ours may still be registered, and one of them the holder.
		if err = s.reserveOut(actClear, key, 0); registered || !errors.Is(err, block.ErrFenced) {
			return err
		}
		// This session is not registered. The keys are read again afterwards, or CLEAR could
		// take the LUN from a node that has preempted ours meanwhile.
		if err = s.register(key); err != nil {
			return err
		}
	}
}

// ClearReservations removes the reservation and all registrations, of any type and owner. key
// is registered for that one command. Unlike Fence it aborts nobody's commands.
func (d *Disk) ClearReservations(ctx context.Context, key uint64) error {
	return d.by(ctx, func(s *session) error {
		if err := s.register(key); err != nil {
			return err
		}
		return s.reserveOut(actClear, key, 0)
	})
}

// Fences implements block.Shared.
func (d *Disk) Fences(ctx context.Context) (f block.Fences, err error) {
	err = d.by(ctx, func(s *session) error {
		f, err = s.fences()
		return err
	})
	return f, err
}

// sessions are those that are there.
func (d *Disk) sessions() (all []*session) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.paths {
		if p.now != nil && p.now.ready {
			all = append(all, p.now)
		}
	}
	slices.SortStableFunc(all, func(a, b *session) int { return int(a.rank - b.rank) })
	return all
}

// by does something over the best path, and once more over another one if that is lost
// meanwhile, its port takes no such commands now, or a reset has ended one of them.
func (d *Disk) by(ctx context.Context, f func(*session) error) error {
	for {
		wait := 10 * time.Millisecond
		for _, s := range d.sessions() {
			err := f(s)
			if isIdle(err) || errors.Is(err, errRecalled) {
				wait = backoff
			} else if err == nil || !s.lost() {
				return err
			}
		}
		d.mu.Lock()
		closed := d.closed
		d.mu.Unlock()
		if closed {
			return block.ErrGone
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrNoPath, ctx.Err())
		case <-time.After(wait):
		}
	}
}

// lost tells whether the session has ended.
func (s *session) lost() bool {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	return s.err != nil
}
