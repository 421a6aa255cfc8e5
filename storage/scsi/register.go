package scsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/storage/block"
)

// errIgnored says that the target's reservations do not follow its own answers.
var errIgnored = errors.New("the target acknowledges changes of the reservation, and does not make them")

// Register implements block.Registry.
func (r *Registry) Register(ctx context.Context, key uint64) error {
	d := r.d
	if key == 0 {
		return errors.New("the reservation key is 0")
	}
	if !d.fencing.lock(ctx.Done()) {
		return ctx.Err()
	}
	defer d.fencing.unlock()
	d.mu.Lock()
	r.key = 0
	r.registers++
	for _, p := range d.paths {
		if p.session != nil {
			p.session.enrolled = 0
		}
	}
	d.updatePaths()
	d.mu.Unlock()

	before, err := r.Fences(ctx)
	if err != nil { // a LUN that is reserved in another way is left as it is
		return err
	}
	all := r.sessions((*Session).up)
	errs := make([]error, len(all))
	var work sync.WaitGroup
	for i, supersede := range r.superseders(ctx, all) {
		s := all[i]
		work.Go(func() {
			if errs[i] = supersede(); errs[i] == nil {
				errs[i] = s.repeatAborted(ctx, func(s *Session) error { return s.register(key) })
			}
		})
	}
	work.Wait()
	var took []*Session
	for i, s := range all {
		if errs[i] == nil {
			took = append(took, s)
		} else if s.lost() {
			errs[i] = fmt.Errorf("%w: %w", block.ErrUnanswered, errs[i])
		}
	}
	if len(took) == 0 {
		return cmp.Or(errors.Join(errs...), block.ErrNotSent)
	}
	d.mu.Lock()
	doubts, barred := r.doubts, slices.Contains(before.Keys, r.refused)
	d.mu.Unlock()
	if barred {
		took = slices.DeleteFunc(took, func(s *Session) bool {
			return s.repeatAborted(ctx, func(s *Session) error { return s.renew(key) }) != nil
		})
	}
	if err := onAny(ctx, took, func(s *Session) error { return s.ensureReserved(key) }); err != nil {
		return err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range took {
		s.enrolled = key
		s.rescan() // some targets tell a registrant more
	}
	r.key, r.checked, r.refused = key, doubts, 0
	if doubts != r.doubts {
		d.auditSoon()
	}
	d.updatePaths()
	if r.state.Registered == 0 {
		return block.ErrUnanswered
	}
	return nil
}

// superseders returns the call of supersede for each session. Those at one portal and port share it.
func (r *Registry) superseders(ctx context.Context, sessions []*Session) (calls []func() error) {
	type place struct {
		portal string
		port   targetPort
	}
	shared := map[place]func() error{}
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	for _, s := range sessions {
		call := func() error { return block.ErrNotSent }
		if i := slices.IndexFunc(r.d.paths, func(p *path) bool { return p.session == s }); i >= 0 {
			at := place{r.d.paths[i].portal, s.port}
			if shared[at] == nil {
				shared[at] = sync.OnceValue(func() error { return r.supersede(ctx, at.portal, s.group) })
			}
			call = shared[at]
		}
		calls = append(calls, call)
	}
	return calls
}

// supersede ends the lost connections that may still carry writes, before a session registers: LIO
// extends a registration to all connections of the initiator in the portal group. It reinstates
// them at the session's portal.
func (r *Registry) supersede(ctx context.Context, portal string, group int) error {
	d := r.d
	d.mu.Lock()
	paths := d.paths
	d.mu.Unlock()
	for _, p := range paths {
		d.mu.Lock()
		due := p.staleWrites && p.session == nil && (p.stalePort.tag <= 0 || p.stalePort.tag == group)
		d.mu.Unlock()
		if !due {
			continue
		}
		if _, err := d.config.Transport.Reinstate(ctx, p.number, portal); err != nil {
			return fmt.Errorf("the lost session by %s may still write: %w", p, err)
		}
	}
	return nil
}

// renew removes and adds the registration of a session that is not the holder, so the reservation
// stays. It is for a target that has refused a key which it lists: when LIO removes a registration, it
// refuses all sessions of that initiator in the portal group until it adds one. A new key is not enough.
func (s *Session) renew(key uint64) error {
	if err := s.reserveOut(actReserve, key, 0); !errors.Is(err, block.ErrFenced) {
		return err // nil for the holder
	}
	if err := s.register(0); err != nil {
		return err
	}
	return s.register(key)
}

// ensureReserved reserves the LUN unless it is reserved, and checks that a key is registered.
func (s *Session) ensureReserved(key uint64) error {
	for range 3 {
		f, err := s.readReservation()
		switch {
		case err != nil:
			return err
		case !slices.Contains(f.Keys, key):
			return fmt.Errorf("%w: the target has acknowledged key %#x, and does not list it", block.ErrFenced, key)
		case f.Owner != 0:
			return nil
		}
		// A conflict says that another node was faster, or has preempted the key.
		if err := s.reserveOut(actReserve, key, 0); err != nil && !errors.Is(err, block.ErrFenced) {
			return fmt.Errorf("the target does not reserve the LUN: %w", err)
		}
	}
	return errIgnored
}

// Fences implements block.Registry.
func (r *Registry) Fences(ctx context.Context) (f block.Fences, err error) {
	err = onAny(ctx, r.sessions((*Session).up), func(s *Session) error {
		f, err = s.readReservation()
		return err
	})
	return f, err
}

// auditor checks the key and the reservation after each unit attention, and from time to time, as
// some targets give none.
func (r *Registry) auditor(ctx context.Context) {
	d := r.d
	for {
		select {
		case <-ctx.Done():
			return
		case <-d.audits:
		case <-time.After(d.config.Timeouts.Poll):
		}
		d.mu.Lock()
		key, registers, doubts := r.key, r.registers, r.doubts
		d.mu.Unlock()
		if key == 0 {
			continue
		}
		f, err := r.Fences(ctx)
		d.mu.Lock()
		switch {
		case registers != r.registers || ctx.Err() != nil:
		case errors.Is(err, block.ErrFenced), err != nil && r.checked != doubts:
			r.loseKey(err.Error())
		case err != nil: // nothing points to a change
		case !slices.Contains(f.Keys, key):
			r.loseKey("the target does not list it")
		case f.Owner == 0:
			r.loseKey("the reservation is gone")
		default:
			r.checked = doubts
			d.wake()
		}
		d.mu.Unlock()
	}
}

// loseKey stops all writes until the next Register. The disk is locked.
func (r *Registry) loseKey(why string) {
	if r.key != 0 {
		r.d.config.Log("%s: key %#x is lost: %s", r.d.config.Name, r.key, why)
		r.key = 0
		r.d.updatePaths()
	}
}

// sessions returns the sessions that match, best rank first; of equal ones, that which the target
// has answered last. match is called with the disk locked.
func (r *Registry) sessions(match func(*Session) bool) []*Session {
	all := r.d.sessions()
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	all = slices.DeleteFunc(all, func(s *Session) bool { return !match(s) })
	slices.SortStableFunc(all, func(a, b *Session) int {
		return cmp.Or(int(a.rank-b.rank), b.link.LastReceived().Compare(a.link.LastReceived()))
	})
	return all
}

// onAny runs f on one session after the other, until one lasts and its port takes the commands. It
// waits for no new session.
func onAny(ctx context.Context, sessions []*Session, f func(*Session) error) error {
	failure := block.ErrNotSent
	for _, s := range sessions {
		err := s.repeatAborted(ctx, f)
		if err == nil || !s.lost() && !isPortUnavailable(err) {
			return err
		}
		failure = fmt.Errorf("%w: %v", block.ErrUnanswered, err)
	}
	return failure
}

// repeatAborted runs f, and again if a reset has aborted one of its commands.
func (s *Session) repeatAborted(ctx context.Context, f func(*Session) error) (err error) {
	for range maxTries {
		if err = ctx.Err(); err == nil {
			err = f(s)
		}
		if !errors.Is(err, errTaskAborted) {
			break
		}
	}
	return err
}
