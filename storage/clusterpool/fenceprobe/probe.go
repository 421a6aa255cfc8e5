package fenceprobe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/storage/block"
)

// What a target does wrong. Other errors of Run, such as a lost connection, say nothing about it.
var (
	ErrNoReservations = errcode.Conflict.New("the target has no persistent reservations; turn them on for this LUN, or use another target", "")
	ErrInUse          = errcode.InUse.New("another initiator has reserved the LUN", "")
	ErrNotEnforced    = errcode.Conflict.New("the target accepts persistent reservations and ignores them", "")
	ErrRefused        = errcode.Fallback(errcode.Conflict.New("the target refuses the holder of the reservation", ""))
)

// Run proves on an unused LUN that a preempted key cannot write. a and b are independent connections
// of one node, and scratch is the byte offset of a sector that Run changes and restores. Afterwards
// keyA is registered and holds the reservation, and keyB is not registered.
//
// b may be refused even while it is registered. LIO treats all other sessions of the holder's
// initiator so, and no write gets past a fence by that.
func Run(ctx context.Context, a, b block.Registry, keyA, keyB uint64, scratch uint64) error {
	if keyA == 0 || keyB == 0 || keyA == keyB {
		return fmt.Errorf("keys %#x and %#x: want two different ones that are not 0", keyA, keyB)
	}
	p := &probe{a: a, b: b, keyA: keyA, keyB: keyB, at: scratch}
	var err error
	if p.old, err = p.read(); err != nil {
		return err
	}
	if err := p.register(ctx); err != nil {
		return err
	}
	return errors.Join(p.fence(ctx), p.restore(ctx))
}

type probe struct {
	a, b       block.Registry
	keyA, keyB uint64
	at         uint64
	old        []byte // the sector's content before the probe
}

// register registers both keys, with a as the holder.
func (p *probe) register(ctx context.Context) error {
	if err := join(ctx, p.a, p.keyA); err != nil {
		return err
	}
	f, err := p.a.Fences(ctx)
	if err != nil {
		return err
	}
	if f.Owner != p.keyA {
		return fmt.Errorf("%w, with key %#x", ErrInUse, f.Owner)
	}
	if err := join(ctx, p.b, p.keyB); err != nil {
		return err
	}
	return p.expect(ctx, "two registrations", true)
}

// expect checks that a is the holder, and whether b is registered.
func (p *probe) expect(ctx context.Context, after string, withB bool) error {
	f, err := p.a.Fences(ctx)
	if err == nil && (f.Owner != p.keyA || slices.Contains(f.Keys, p.keyB) != withB) {
		return fmt.Errorf("%w: after %s the holder is %#x, and the keys are %#x", ErrNotEnforced, after, f.Owner, f.Keys)
	}
	return err
}

func join(ctx context.Context, r block.Registry, key uint64) error {
	err := r.Register(ctx, key)
	if errors.Is(err, block.ErrUnsupported) {
		return fmt.Errorf("%w (%w)", ErrNoReservations, err)
	}
	if errors.Is(err, block.ErrFenced) {
		if f, _ := r.Fences(ctx); f.Owner != 0 {
			return fmt.Errorf("%w (%w)", ErrInUse, err)
		}
		return fmt.Errorf("%w (%w)", ErrNotEnforced, err)
	}
	return err
}

// fence lets b write, preempts it, and lets both write.
func (p *probe) fence(ctx context.Context) error {
	err := p.write(p.b, p.pattern(1))
	if errors.Is(err, block.ErrFenced) {
		err = join(ctx, p.b, p.keyB)
	}
	if err != nil {
		return err
	}
	if err := p.a.Evict(ctx, p.keyB); err != nil {
		return fmt.Errorf("one node cannot fence another: %w", err)
	}
	if err := p.expect(ctx, "a preemption", false); err != nil {
		return err
	}
	last, err := p.read()
	if err != nil {
		return err
	}
	if u, ok := p.b.(block.UncheckedWriter); ok {
		err = u.WriteUnchecked(ctx, p.pattern(2), p.at)
	} else {
		err = block.WriteAt(p.b, p.pattern(2), p.at)
	}
	if err == nil {
		return fmt.Errorf("%w: it has accepted the write of a preempted node", ErrNotEnforced)
	}
	if !errors.Is(err, block.ErrFenced) {
		return fmt.Errorf("the write of a preempted node has met no reservation conflict, so fencing is not proven: %w", err)
	}
	now, err := p.read()
	if err != nil {
		return err
	}
	if !bytes.Equal(now, last) {
		return fmt.Errorf("%w: it has refused the write of a preempted node, and carried it out", ErrNotEnforced)
	}
	if err := p.a.ProbeDrain(ctx, p.at); err != nil {
		return err
	}
	return p.writeByA(ctx, p.pattern(3))
}

// pattern returns a sector that differs in each byte from the old one, and from other patterns.
func (p *probe) pattern(n byte) []byte {
	data := slices.Clone(p.old)
	for i := range data {
		data[i] += n
	}
	return data
}

// write writes the sector, and reads it back by a.
func (p *probe) write(by block.Registry, data []byte) error {
	err := block.Do(by, &block.Request{Op: block.Write, Offset: p.at, Length: uint64(len(data)), Pieces: [][]byte{data}, FUA: true})
	if err != nil {
		return err
	}
	now, err := p.read()
	if err == nil && !bytes.Equal(now, data) {
		return errors.New("the target does not return what was written: two connections may lead to different LUNs")
	}
	return err
}

// writeByA registers a again if it is refused, as it may be by LIO when b has lost its key.
func (p *probe) writeByA(ctx context.Context, data []byte) error {
	err := p.write(p.a, data)
	if errors.Is(err, block.ErrFenced) {
		if err = join(ctx, p.a, p.keyA); err == nil {
			err = p.write(p.a, data)
		}
	}
	if errors.Is(err, block.ErrFenced) {
		return fmt.Errorf("%w (%w)", ErrRefused, err)
	}
	return err
}

func (p *probe) read() ([]byte, error) {
	data := make([]byte, p.a.Info().Sector)
	return data, block.ReadAt(p.a, data, p.at)
}

// restore writes the old content back.
func (p *probe) restore(ctx context.Context) error {
	if now, err := p.read(); err == nil && bytes.Equal(now, p.old) {
		return nil
	}
	if err := p.writeByA(ctx, p.old); err != nil {
		return fmt.Errorf("the sector at %d is not restored: %w", p.at, err)
	}
	return nil
}
