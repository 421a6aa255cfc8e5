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
		g.Runs = append(g.Runs, catalog.Run{LUN: at.lun.ID, Span: catalog.Span{First: at.slab, Count: 1}})
	}
	return g
}

// describe reads the headers of a volume's legs. The one of the highest generation names the current
// legs; the others will be copied anew. The result is nil for a volume that was never complete.
func describe(p *catalog.Pool, id catalog.ID, legs []catalog.Leg, disk func(catalog.ID) block.Disk, whole Whole) (*Found, error) {
	f := &Found{Volume: catalog.Volume{ID: id, Pool: p.Name, Legs: legs, LastLeg: legs[len(legs)-1].Number}}
	var newest *LegHeader
	var damage error
	headed, blank := map[uint32]*Leg{}, map[uint32]bool{}
	for _, g := range legs {
		l := NewLeg(p, id, g.Number)
		l.SetRuns(g.Runs, disk)
		switch h, err := l.ReadHeader(); {
		case errors.Is(err, ErrNone):
			blank[g.Number] = true
		case errors.Is(err, ErrDamaged):
			damage = err
		case err != nil:
			return nil, fmt.Errorf("leg %d of volume %016x: %w", g.Number, id, err)
		default:
			if headed[g.Number] = l; newest == nil || h.Generation.Compare(newest.Generation) > 0 {
				newest = h
			}
		}
	}
	switch {
	case newest == nil && damage != nil:
		f.Name, f.Damage = fmt.Sprintf("%016x", id), damage
		return f, nil
	case newest == nil || newest.Incomplete:
		return nil, nil
	}
	f.Definition, f.Identity, f.Defined = newest.Definition, newest.Identity, newest.Defined
	f.Description, f.InTrash, f.Unreadable = newest.Description, newest.Trashed, newest.Unreadable
	f.Generation, f.Era = newest.Generation, newest.Generation.Era
	for _, number := range newest.Current {
		f.LastLeg = max(f.LastLeg, number)
		g := f.Leg(number)
		found := headed[number] != nil
		if found && whole != nil {
			var err error
			if found, err = whole(headed[number].From(DataOffset)); err != nil {
				return nil, fmt.Errorf("volume %s: %w", f.Name, err)
			}
		}
		if !found {
			if !blank[number] { // else its first header was cut short, so it has not gone on alone
				f.Missing = append(f.Missing, number)
			}
			continue
		}
		if g.State = catalog.Current; f.Length == 0 || g.Length() < f.Length {
			f.Length = g.Length()
		}
	}
	if f.Length == 0 {
		f.Damage = errors.New("none of its current copies was found whole")
	}
	for i := range f.Legs {
		f.Legs[i].Runs = f.Legs[i].FirstRuns(f.Length)
	}
	f.Labelled, f.Unequal = f.Length, f.Count(catalog.Current) > 1
	return f, nil
}
