package fenceprobe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// What a target does wrong. Other errors of Run, such as a lost connection, say nothing about it.
var (
	ErrNoReservations = errors.New("the target has no persistent reservations; turn them on for this LUN, or use another target")
	ErrInUse          = errors.New("another initiator has reserved the LUN")
	ErrNotEnforced    = errors.New("the target accepts persistent reservations and ignores them")
	ErrRefused        = errors.New("the target refuses the holder of the reservation")
)

// Run proves on an unused LUN that a preempted key cannot write. a and b are independent connections
// of one node, and scratch is the byte offset of a sector that Run changes and restores. Afterwards
// keyA is registered and holds the reservation, and keyB is not registered.
//
// Each connection writes while it is the holder: LIO refuses the other sessions of the holder's
// initiator, even registered ones.
func Run(ctx context.Context, a, b block.Registry, keyA, keyB uint64, scratch uint64) error {
	if keyA == 0 || keyB == 0 || keyA == keyB {
		return fmt.Errorf("keys %#x and %#x: want two different ones that are not 0", keyA, keyB)
	}
	p := &probe{a: a, b: b, keyA: keyA, keyB: keyB, at: scratch, old: make([]byte, a.Info().Sector)}
	if err := block.ReadAt(a, p.old, scratch); err != nil {
		return err
	}
	if err := p.register(ctx); err != nil {
		return err
	}
	return errors.Join(p.fence(ctx), p.restore())
}

type probe struct {
	a, b       block.Registry
	keyA, keyB uint64
	at         uint64
	old        []byte // the sector's content before the probe
}

// register registers both keys, with b as the holder.
func (p *probe) register(ctx context.Context) error {
	if err := join(ctx, p.b, p.keyB); err != nil {
		return err
	}
	if err := join(ctx, p.a, p.keyA); err != nil {
		return err
	}
	f, err := p.a.Fences(ctx)
	switch {
	case err != nil:
		return err
	case !slices.Contains(f.Keys, p.keyB):
		return fmt.Errorf("%w: the second registration has replaced the first", ErrNotEnforced)
	case f.Owner == p.keyB:
		return nil
	case f.Owner != p.keyA:
		return fmt.Errorf("%w, with key %#x", ErrInUse, f.Owner)
	}
	// a holds it since an earlier probe.
	if err := evict(ctx, p.b, p.keyB, p.keyA); err != nil {
		return err
	}
	return join(ctx, p.a, p.keyA)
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

// evict preempts the holder, and checks that own has taken its place.
func evict(ctx context.Context, r block.Registry, own, holder uint64) error {
	if err := r.Evict(ctx, holder); err != nil {
		return fmt.Errorf("one node cannot take the LUN from another: %w", err)
	}
	f, err := r.Fences(ctx)
	if err == nil && (f.Owner != own || slices.Contains(f.Keys, holder)) {
		return fmt.Errorf("%w: after key %#x has preempted %#x, the holder is %#x and the keys are %#x", ErrNotEnforced, own, holder, f.Owner, f.Keys)
	}
	return err
}

// fence lets b write, preempts it, and lets both write.
func (p *probe) fence(ctx context.Context) error {
	if err := p.write(p.b, p.pattern(1)); err != nil {
		return err
	}
	if err := evict(ctx, p.a, p.keyA, p.keyB); err != nil {
		return err
	}
	last := p.pattern(2)
	if err := p.write(p.a, last); err != nil {
		return err
	}
	var err error
	if u, ok := p.b.(block.UncheckedWriter); ok {
		err = u.WriteUnchecked(ctx, p.pattern(3), p.at)
	} else {
		err = block.WriteAt(p.b, p.pattern(3), p.at)
	}
	if err == nil {
		return fmt.Errorf("%w: it has accepted the write of a preempted node", ErrNotEnforced)
	}
	if !errors.Is(err, block.ErrFenced) {
		return fmt.Errorf("the write of a preempted node has met no reservation conflict, so fencing is not proven: %w", err)
	}
	same, err := p.holds(last)
	if err == nil && !same {
		return fmt.Errorf("%w: it has refused the write of a preempted node, and carried it out", ErrNotEnforced)
	}
	return err
}

// pattern returns a sector that differs in each byte from the old one, and from other patterns.
func (p *probe) pattern(n byte) []byte {
	data := slices.Clone(p.old)
	for i := range data {
		data[i] += n
	}
	return data
}

// write writes the sector by the holder, and reads it back by a.
func (p *probe) write(holder block.Registry, data []byte) error {
	err := block.Do(holder, &block.Request{Op: block.Write, Offset: p.at, Length: uint64(len(data)), Pieces: [][]byte{data}, FUA: true})
	if errors.Is(err, block.ErrFenced) {
		return fmt.Errorf("%w (%w)", ErrRefused, err)
	}
	if err != nil {
		return err
	}
	same, err := p.holds(data)
	if err == nil && !same {
		return errors.New("the target does not return what was written: two connections may lead to different LUNs")
	}
	return err
}

// holds reports whether the sector has this content.
func (p *probe) holds(want []byte) (bool, error) {
	got := make([]byte, len(want))
	err := block.ReadAt(p.a, got, p.at)
	return bytes.Equal(got, want), err
}

// restore writes the old content back, by whichever connection can.
func (p *probe) restore() error {
	err := p.write(p.a, p.old)
	if err != nil && p.write(p.b, p.old) != nil {
		return fmt.Errorf("the sector at %d is not restored: %w", p.at, err)
	}
	return nil
}
