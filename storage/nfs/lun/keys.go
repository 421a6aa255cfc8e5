package lun

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
	"ringo/storage/share"
)

// confirmsPerClaim is how many times one claim is confirmed before a new one is made. Linux keeps each claim for a
// whole lease, so new ones are costly. Other servers repeat their first answer to a claim, so an old one never
// succeeds.
const confirmsPerClaim = 20

// Register implements block.Registry.
func (r *Registry) Register(ctx context.Context, key uint64) error {
	l := r.up()
	switch {
	case key == 0:
		return errors.New("0 is no key")
	case l == nil:
		return block.ErrNotSent
	}
	l.writer.Store(nil)
	defer r.notify()
	w := &writer{key: key}
	err := patiently(ctx, func() (err error) {
		w.Session, err = nfs4.OpenMinor(ctx, l.Conn, l.owner(key), l.Session.Minor())
		return err
	})
	last := r.key.Load()
	if err == nil {
		err = l.enter(ctx, key, last)
	}
	if err != nil {
		return err
	}
	r.key.Store(key)
	l.writer.Store(w)
	if last != 0 && last != key {
		l.tryExpel(ctx, last, r.unanswered.Swap(false))
	}
	return nil
}

// tryExpel makes one attempt to expel this node's previous key. Without it the retired keys would pile up: a node that
// cannot commit its routes registers one key after the other, and nobody evicts them. running says that a request under
// the key may still be running.
func (l *link) tryExpel(ctx context.Context, key uint64, running bool) {
	entries, err := l.list(ctx)
	if err != nil || running && len(l.elsewhere(entries, key)) > 0 {
		return
	}
	claim, err := l.Session.Claim(ctx, l.owner(key))
	if err == nil && l.Session.Confirm(ctx, claim, "", nil, 0) == nil {
		_ = l.forget(ctx, entries, key) // if this fails, the next Evict does it
	}
}

// forget removes the markers of a retired key whose writes have ended.
func (d directory) forget(ctx context.Context, l listing, key uint64) error {
	return d.remove(ctx, append(l.serverMarkersOf(key), retired.of(key))...)
}

// enter lists key as registered, and retires last, the node's previous key. If nobody holds the reservation, key takes
// it.
func (d directory) enter(ctx context.Context, key, last uint64) error {
	// The key comes first, or another node would take its server marker for an orphan.
	for _, name := range []string{registered.of(key), d.serverMarker(key)} {
		if err := d.add(ctx, name); err != nil {
			return err
		}
	}
	l, err := d.list(ctx)
	if err == nil {
		err = d.remove(ctx, l.orphans()...)
	}
	switch {
	case err != nil:
		return err
	case slices.Contains(l.keys(retired), key): // the new client has replaced the retired one
		err = d.remove(ctx, retired.of(key))
	}
	if err == nil && len(l.keys(holder)) == 0 {
		err = d.add(ctx, holder.of(key))
	}
	if err != nil || last == key {
		return err
	}
	return d.retire(ctx, l, last, key)
}

// retire marks a registered key as retired. If the key holds the reservation, heir inherits it.
func (d directory) retire(ctx context.Context, l listing, key, heir uint64) error {
	if slices.Contains(l.keys(holder), key) {
		if err := d.replace(ctx, holder.of(key), holder.of(heir)); err != nil {
			return err
		}
	}
	if slices.Contains(l.keys(registered), key) {
		return d.replace(ctx, registered.of(key), retired.of(key))
	}
	return nil
}

// Fences implements block.Registry.
func (r *Registry) Fences(ctx context.Context) (block.Fences, error) {
	entries, err := r.link.Load().list(ctx)
	f := block.Fences{Keys: entries.keys(registered)}
	if holders := entries.keys(holder); len(holders) > 0 {
		f.Owner = holders[0]
	}
	return f, err
}

// Evict implements block.Registry.
func (r *Registry) Evict(ctx context.Context, keys ...uint64) error {
	err := evictionResult(r.preempt(ctx, keys, true))
	if record := r.config.Load().Aborts; record != nil {
		return record.Note(err)
	}
	return err
}

// evictionResult words the result of a preemption as block.Registry demands. Whatever interrupts an eviction may
// leave a key retired but not expelled, so that its node still writes.
func evictionResult(err error) error {
	if err == nil || errors.Is(err, block.ErrFenced) || errors.Is(err, errOwnKey) {
		return err
	}
	return fmt.Errorf("%w: %w", block.ErrUnproven, err)
}

var errOwnKey = errors.New("a node preempts neither its own key nor 0")

// Sweep implements block.Registry.
func (r *Registry) Sweep(ctx context.Context, keys ...uint64) error {
	return r.preempt(ctx, keys, false)
}

// preempt fences the given keys by replacing their clients. evicts says that their writes may be running. It then also
// replaces the clients of all retired keys, and fails if one of the keys was registered at another server.
func (r *Registry) preempt(ctx context.Context, keys []uint64, evicts bool) error {
	l := r.link.Load()
	w := l.registered()
	switch {
	case w == nil || l.Conn.Err() != nil:
		return block.ErrFenced
	case slices.Contains(keys, 0) || slices.Contains(keys, w.key):
		return errOwnKey
	}
	entries, err := l.list(ctx)
	if err != nil {
		return err
	}
	if !slices.Contains(entries.keys(registered), w.key) {
		r.fenced(w)
		return block.ErrFenced
	}
	// A full share may refuse the name of a retired key. Such a key stays listed until its client is replaced.
	var listed []uint64
	for _, key := range keys {
		if err := l.retire(ctx, entries, key, w.key); errors.Is(err, share.ErrNoSpace) {
			listed = append(listed, key)
		} else if err != nil {
			return err
		}
	}
	if evicts {
		keys = slices.Concat(keys, entries.keys(retired))
	}
	var unproven []string
	for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
		if key == w.key {
			continue
		}
		if markers := l.elsewhere(entries, key); evicts && len(markers) > 0 {
			unproven = append(unproven, markers...)
			continue
		}
		switch err := l.expel(ctx, w.Session, entries, key); {
		case proto.StatusOf(err).SessionLost():
			r.fenced(w)
			return block.ErrFenced
		case err != nil:
			return fmt.Errorf("key %#x: %v", key, err)
		}
	}
	if evicts {
		r.unproven.Store(&unproven)
	}
	if len(unproven) > 0 {
		return ErrOtherServer
	}
	for _, key := range listed { // the next Register takes the reservation
		if err := errors.Join(l.remove(ctx, holder.of(key)), l.remove(ctx, registered.of(key))); err != nil {
			return err
		}
	}
	return nil
}

// expel replaces the client of a key, and then forgets the key.
func (l *link) expel(ctx context.Context, by *nfs4.Session, entries listing, key uint64) error {
	if err := replaceClient(ctx, by, l.owner(key), func(c nfs4.Claim) error { return by.Confirm(ctx, c, "", nil, 0) }); err != nil {
		return err
	}
	return l.forget(ctx, entries, key)
}

// replaceClient claims an owner ID, and calls confirm until the server accepts the claim.
func replaceClient(ctx context.Context, by *nfs4.Session, owner string, confirm func(nfs4.Claim) error) error {
	var claim nfs4.Claim
	left := 0
	return patiently(ctx, func() (err error) {
		if left == 0 {
			if claim, err = by.Claim(ctx, owner); err != nil {
				return err
			}
			left = confirmsPerClaim
		}
		left--
		if err = confirm(claim); errors.Is(err, proto.ErrStaleClient) { // another node's claim has displaced it
			left, err = 0, proto.ErrDelay
		}
		return err
	})
}

// Release preempts all keys, and ends the reservation.
func (r *Registry) Release(ctx context.Context) error {
	l := r.link.Load()
	entries, err := l.list(ctx)
	if err != nil {
		return err
	}
	for _, key := range slices.Concat(entries.keys(registered), entries.keys(retired)) {
		if err := errors.Join(l.replace(ctx, registered.of(key), retired.of(key)), l.expel(ctx, l.Session, entries, key)); err != nil {
			return err
		}
	}
	for _, key := range entries.keys(holder) {
		if err := l.remove(ctx, holder.of(key)); err != nil {
			return err
		}
	}
	return nil
}

// WriteUnchecked implements block.UncheckedWriter.
func (r *Registry) WriteUnchecked(ctx context.Context, sector []byte, offset uint64) error {
	l := r.link.Load()
	w := l.writer.Load()
	if w == nil {
		return block.ErrNotSent
	}
	_, err := w.Write(ctx, l.data, sector, offset, true)
	if proto.StatusOf(err).SessionLost() {
		return block.ErrFenced
	}
	return err
}
