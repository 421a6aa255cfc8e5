package slab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"ringo/storage/block"
	"ringo/storage/catalog"
)

// Found is a volume as its LUNs describe it.
type Found struct {
	catalog.Volume
	Definition, Identity string
	Defined              LogPosition
	InTrash              bool
	Generation           Generation // of its newest header
	Era                  uint32     // likewise
	// Missing are the legs that its newest header calls current, and that were not found whole. One of
	// them may have gone on alone.
	Missing []uint32
	// Damage says why it cannot be used; it has no current leg then.
	Damage error
}

// legID names a leg.
type legID struct {
	volume catalog.ID
	number uint32
}

// place is where a label was found.
type place struct {
	Label
	lun  *catalog.LUN
	slab uint32
}

// Whole reports whether the data of a leg has all that its volume needs. The labels cannot tell: a leg
// whose end is on a LUN that is missing looks like a shorter one.
type Whole func(data block.Disk) (bool, error)

// Rebuild finds the volumes of a pool from its LUNs alone. It writes nothing. whole may be nil.
func Rebuild(p *catalog.Pool, luns []*catalog.LUN, disk func(catalog.ID) block.Disk, whole Whole) ([]Found, error) {
	labels := map[legID]map[uint32]place{}
	for _, l := range luns {
		err := Size(p.Slab).ReadLabels(disk(l.ID), l.ID, l.Slabs, func(slab uint32, label Label) {
			id := legID{label.Volume, label.Leg}
			if labels[id] == nil {
				labels[id] = map[uint32]place{}
			}
			if other, ok := labels[id][label.Position]; !ok || label.compare(other.Label) > 0 {
				labels[id][label.Position] = place{label, l, slab}
			}
		})
		if err != nil {
			return nil, fmt.Errorf("the labels of %s: %w", l, err)
		}
	}
	legs := map[catalog.ID][]catalog.Leg{}
	for _, id := range slices.SortedFunc(maps.Keys(labels), func(a, b legID) int { return cmp.Compare(a.number, b.number) }) {
		if g := assemble(id.number, labels[id]); len(g.Runs) > 0 {
			legs[id.volume] = append(legs[id.volume], g)
		}
	}
	var all []Found
	for _, id := range slices.Sorted(maps.Keys(legs)) {
		f, err := describe(p, id, legs[id], disk, whole)
		if err != nil {
			return nil, err
		}
		if f != nil {
			all = append(all, *f)
		}
	}
	return all, nil
}

// assemble makes a leg of the slabs at the positions from 0 up to the first that is missing. Those
// beyond were freed.
func assemble(number uint32, places map[uint32]place) catalog.Leg {
	g := catalog.Leg{Number: number, State: catalog.Empty}
	for position := uint32(0); places[position].lun != nil; position++ {
		at, last := places[position], len(g.Runs)-1
		if last >= 0 && g.Runs[last].LUN == at.lun.ID && g.Runs[last].First+g.Runs[last].Count == at.slab {
			g.Runs[last].Count++
			continue
		}
		g.Domain = cmp.Or(g.Domain, at.lun.Domain())
		g.Runs = append(g.Runs, catalog.Run{LUN: at.lun.ID, First: at.slab, Count: 1})
	}
	return g
}

// headers is what the headers of one volume's legs say.
type headers struct {
	copies map[uint32]*Leg // the legs that their own headers list: each holds a state that the volume once had
	newest *LegHeader      // the newest header among copies
	// latest is the newest header of any leg. That leg may have been in a resync, and then holds no consistent state.
	latest *LegHeader
	// idle has the legs that cannot have been written without the others: they were being resynced, or the write of
	// their first header was interrupted.
	idle   map[uint32]bool
	damage error
}

func readHeaders(p *catalog.Pool, id catalog.ID, legs []catalog.Leg, disk func(catalog.ID) block.Disk) (*headers, error) {
	all := &headers{copies: map[uint32]*Leg{}, idle: map[uint32]bool{}}
	for _, g := range legs {
		l := NewLeg(p, id, g.Number)
		l.SetRuns(g.Runs, disk)
		switch h, err := l.ReadHeader(); {
		case errors.Is(err, ErrNone):
			all.idle[g.Number] = true
		case errors.Is(err, ErrDamaged), errors.Is(err, block.ErrMedium):
			all.damage = err
		case err != nil:
			return nil, fmt.Errorf("leg %d of volume %016x: %w", g.Number, id, err)
		case slices.Contains(h.Current, g.Number):
			all.copies[g.Number], all.newest, all.latest = l, newer(all.newest, h), newer(all.latest, h)
		default:
			all.idle[g.Number], all.latest = true, newer(all.latest, h)
		}
	}
	return all, nil
}

// newer returns the header of the higher generation. a may be nil.
func newer(a, b *LegHeader) *LegHeader {
	if a == nil || b.Generation.Compare(a.Generation) > 0 {
		return b
	}
	return a
}

// describe reads the headers of a volume's legs. The newest header on a consistent leg says which legs are current; the
// other legs will be copied again. The result is nil for a volume that was never complete.
func describe(p *catalog.Pool, id catalog.ID, legs []catalog.Leg, disk func(catalog.ID) block.Disk, whole Whole) (*Found, error) {
	f := &Found{ID: id, Pool: p.Name, Legs: legs, LastLeg: legs[len(legs)-1].Number}
	all, err := readHeaders(p, id, legs, disk)
	if err != nil {
		return nil, err
	}
	newest := cmp.Or(all.newest, all.latest)
	switch {
	case newest == nil && all.damage != nil:
		f.Name, f.Damage = fmt.Sprintf("%016x", id), all.damage
		return f, nil
	case newest == nil || newest.Incomplete:
		return nil, nil
	}
	f.Definition, f.Identity, f.Defined = newest.Definition, newest.Identity, newest.Defined
	f.Description, f.InTrash, f.Unreadable = newest.Description, newest.Trashed, newest.Unreadable
	f.Generation, f.Era = newest.Generation, all.latest.Generation.Era
	for _, number := range newest.Current {
		f.LastLeg = max(f.LastLeg, number)
		g := f.Leg(number)
		found := all.copies[number] != nil
		if found && whole != nil {
			all.copies[number].SetLayout(LayoutOf(p, &f.Description))
			if found, err = whole(all.copies[number].Data()); err != nil {
				return nil, fmt.Errorf("volume %s: %w", f.Name, err)
			}
			if found && g.Length() < f.Checksums.Slabs { // the slabs for its first checksums have no labels yet
				f.Checksums = catalog.Checksums{}
			}
		}
		if !found {
			if !all.idle[number] {
				f.Missing = append(f.Missing, number)
			}
			continue
		}
		g.State = catalog.Current
		if f.Length == 0 || g.Length() < f.Length {
			f.Length = g.Length()
		}
	}
	if all.latest.Generation.Compare(newest.Generation) > 0 { // the source of that resync is newer than all copies here
		f.Missing = slices.Compact(slices.Sorted(slices.Values(append(f.Missing, all.latest.Current...))))
		f.LastLeg = slices.Max(append([]uint32{f.LastLeg}, f.Missing...))
	}
	switch {
	case all.newest == nil && all.damage == nil:
		f.Damage = errors.New("its only copy here was being resynced, and is partly overwritten")
	case f.Length == 0:
		f.Damage = errors.New("none of its current copies was found whole")
	}
	for i := range f.Legs {
		f.Legs[i].Runs = f.Legs[i].FirstRuns(f.Length)
	}
	f.Labelled, f.Unequal = f.Length, f.DiffersAfterCrash()
	return f, nil
}
