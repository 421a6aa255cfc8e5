package scsi

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// Service actions of PERSISTENT RESERVE OUT.
const (
	actReserve        = 1
	actRelease        = 2
	actClear          = 3 // removes all registrations
	actPreempt        = 4
	actPreemptAbort   = 5
	actRegisterIgnore = 6 // REGISTER AND IGNORE EXISTING KEY
)

// registrantsOnly is the type of our reservations: write exclusive, registrants only.
const registrantsOnly = 5

// reserveOut sends PERSISTENT RESERVE OUT. key is this path's reservation key, other the service
// action key.
func (s *Session) reserveOut(action byte, key, other uint64) error {
	return s.reserveOutWith(action, key, other, 0)
}

func (s *Session) reserveOutWith(action byte, key, other uint64, flags byte) error {
	c, parameters := reserveOutCommand(action, key, other, flags)
	_, err := s.Exec(c, nil, parameters)
	return err
}

func reserveOutCommand(action byte, key, other uint64, flags byte) (c CDB, parameters []byte) {
	p := make([]byte, 24)
	p[20] = flags
	binary.BigEndian.PutUint64(p, key)
	binary.BigEndian.PutUint64(p[8:], other)
	return CDB{0: scsiproto.OpPersistentReserveOut, 1: action, 2: registrantsOnly, 8: byte(len(p))}, p
}

// unregistered recognises LIO's answer to RESERVE, RELEASE or CLEAR by a session without a
// registration, where SPC has RESERVATION CONFLICT.
func (s sense) unregistered(c CDB) bool {
	return c[0] == scsiproto.OpPersistentReserveOut && c[1] <= actClear && s.Key == scsiproto.KeyNotReady && s.Code == codeLinkFailure
}

// register registers a key for the session; 0 unregisters. It asks the target to keep reservations
// through a loss of power (APTPL), also when it unregisters: the last such command decides for the
// whole LUN, and so for its next owner.
func (s *Session) register(key uint64) error {
	const aptpl = 1
	err := s.reserveOutWith(actRegisterIgnore, 0, key, aptpl)
	if errors.Is(err, block.ErrUnsupported) {
		if err = s.reserveOut(actRegisterIgnore, 0, key); err == nil {
			s.d.noAPTPL.Do(func() {
				s.d.config.Log("%s: the target does not keep reservations through a restart (APTPL)", s.d.config.Name)
			})
		}
	}
	if err != nil {
		return fmt.Errorf("the target does not register this node: %w", err)
	}
	return nil
}

// Unregister removes the session's registration, and the reservation if it is the holder.
func (s *Session) Unregister() error { return s.register(0) }

// readReservation reads the keys and the reservation by PERSISTENT RESERVE IN.
func (s *Session) readReservation() (f block.Fences, err error) {
	const readKeys, readReservation = 0, 1
	b := make([]byte, 8+8*1024)
	read := func(action byte) ([]byte, error) {
		n, err := s.Exec(CDB{0: scsiproto.OpPersistentReserveIn, 1: action, 7: byte(len(b) >> 8), 8: byte(len(b))}, b)
		if err != nil {
			return nil, fmt.Errorf("the target does not report the LUN's reservations: %w", err)
		}
		end := 8 + uint64(binary.BigEndian.Uint32(b[4:]))
		if uint64(n) < end { // a key that is cut off would not be preempted
			return nil, fmt.Errorf("%w: the reservation data ends after %d of %d bytes", block.ErrMedium, n, end)
		}
		return b[8:end], nil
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

// register registers a key on each path that is up; 0 unregisters. Paths that are down, or whose
// ports take no such command now, are enrolled when they are back.
func (d *Disk) register(key uint64) error {
	var first error
	for _, s := range d.sessions() {
		if err := s.register(key); err != nil && !s.lost() && !isPortUnavailable(err) {
			first = cmp.Or(first, err)
		}
	}
	return first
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
	return d.onBestPath(ctx, func(s *Session) error { return s.unfence(key) })
}

// unfence ends the reservation of a key, and removes its registrations.
func (s *Session) unfence(key uint64) error {
	for registered := false; ; registered = true {
		f, err := s.readReservation()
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

// ClearReservations removes the reservation and all registrations, of any type and owner. key is
// registered for that one command. Unlike Fence it aborts no commands.
func (d *Disk) ClearReservations(ctx context.Context, key uint64) error {
	return d.onBestPath(ctx, func(s *Session) error {
		if err := s.register(key); err != nil {
			return err
		}
		return s.reserveOut(actClear, key, 0)
	})
}

// Fences implements block.Shared.
func (d *Disk) Fences(ctx context.Context) (f block.Fences, err error) {
	err = d.onBestPath(ctx, func(s *Session) error {
		f, err = s.readReservation()
		return err
	})
	return finalKeys(f), err
}

// sessions returns the ready sessions, best rank first.
func (d *Disk) sessions() (all []*Session) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.paths {
		if p.session != nil && p.session.ready {
			all = append(all, p.session)
		}
	}
	slices.SortStableFunc(all, func(a, b *Session) int { return int(a.rank - b.rank) })
	return all
}

// onBestPath runs f on the best path, and again on another if that path is lost meanwhile, its port
// takes no such commands now, or a reset has aborted one of them.
func (d *Disk) onBestPath(ctx context.Context, f func(*Session) error) error {
	for {
		wait := 10 * time.Millisecond
		for _, s := range d.sessions() {
			err := f(s)
			if isPortUnavailable(err) || errors.Is(err, errTaskAborted) {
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

// lost reports whether the session has ended.
func (s *Session) lost() bool {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	return s.err != nil
}
