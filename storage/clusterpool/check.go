package clusterpool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/layer"
	"ringo/storage/pool"
)

// Report is the result of a check.
type Report struct {
	Volumes  int      // whose labels and headers were checked
	Busy     []string // whose maps and data were not, since they are in use
	Compared uint64   // bytes that are equal on all current legs
	Problems []string
}

// Check verifies a pool while it is in use. It checks that no slab has two owners, that the LUNs alone yield the
// volumes of the catalog, and that the extent map of each unused volume is sound. With data it also reads all current
// legs of the unused volumes, repairs what it can, and compares them.
func (m *Manager) Check(ctx context.Context, name string, data bool) (*Report, error) {
	before := m.State()
	p := before.Pools[name]
	if p == nil || p.Adopting {
		return nil, fmt.Errorf("pool %s: %w, or its adoption is not complete", name, catalog.ErrNotFound)
	}
	found, err := m.rebuild(ctx, p, nil)
	if err != nil {
		return nil, err
	}
	after, r := m.State(), &Report{Problems: before.Check(name)}
	byID := map[catalog.ID]*slab.Found{}
	for i, f := range found {
		leftOut := f.Damage != nil && f.Era < p.Era // an adoption left it out, with a warning; its slabs are free
		byID[f.ID] = &found[i]
		if before.Volumes[f.ID] == nil && after.Volumes[f.ID] == nil && !leftOut {
			r.Problems = append(r.Problems, fmt.Sprintf("the LUNs have a volume %s that the cluster does not know", f.Name))
		}
	}
	for _, v := range before.VolumesOf(name) {
		if v.Incomplete || v.Deleting {
			continue
		}
		var problems []string
		r.Volumes++
		if v == after.Volumes[v.ID] { // a volume that has changed meanwhile cannot be compared with its LUNs
			problems = compareLabels(v, byID[v.ID])
		}
		err := m.repair(v.ID, func(work context.Context, o *owned) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(work, cancel)()
			more, err := o.check(ctx, data, &r.Compared)
			if _, _, lost := o.legs.owner(); lost != nil || work.Err() != nil {
				return catalog.ErrStale
			}
			problems = append(problems, more...)
			return err
		})
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, catalog.ErrStale):
			r.Busy = append(r.Busy, v.Name)
		case err != nil:
			problems = append(problems, err.Error())
		}
		if read := data && err == nil; v.Damaged && !read {
			problems = append(problems, "a read or the last scrub has found blocks without a sound copy")
		}
		for _, problem := range problems {
			r.Problems = append(r.Problems, fmt.Sprintf("volume %s: %s", v.Name, problem))
		}
	}
	return r, nil
}

// compareLabels returns how a volume, as the LUNs have it, differs from the catalog.
func compareLabels(v *catalog.Volume, f *slab.Found) (problems []string) {
	switch {
	case f == nil:
		return []string{"it has no label or no header on the LUNs"}
	case f.Damage != nil:
		return []string{f.Damage.Error()}
	}
	for _, g := range v.Legs {
		switch x := f.Leg(g.Number); {
		case g.State != catalog.Current:
		case x == nil || x.State != catalog.Current:
			problems = append(problems, fmt.Sprintf("the headers do not name its current copy on %s", g.Domain))
		case !slices.Equal(x.FirstRuns(v.Labelled), g.FirstRuns(v.Labelled)):
			problems = append(problems, fmt.Sprintf("the labels of its copy on %s name other slabs than the cluster does", g.Domain))
		}
	}
	return problems
}

// mirrorOf returns a mirror that reads one leg, and verifies nothing.
func mirrorOf(v *catalog.Volume, l *leg) *mirror.Mirror {
	alone := mirror.New(mirror.Config{
		ID: uint64(v.ID), Sector: l.set.pool.Sector, Region: slab.Size(l.set.pool.Slab).Region(), BitmapBytes: slab.DataOffset - slab.BitmapOffset,
		Repair: func(*mirror.Leg, error) bool { return false }, Judge: pool.NewJudge(v.Extent),
	})
	alone.Attach(&l.mirror, true)
	alone.SetSize(l.mirror.Data.Info().Size)
	loadBadRanges(alone, v)
	return alone
}

// openLegAlone opens the private pool on one leg, for reading.
func (m *Manager) openLegAlone(v *catalog.Volume, l *leg) (*content, error) {
	return m.openOn(v, l, mirrorOf(v, l))
}

// openOn opens a volume's private pool read-only on alone, a mirror that reads only the leg l.
func (m *Manager) openOn(v *catalog.Volume, l *leg, alone *mirror.Mirror) (*content, error) {
	c, err := m.newContent(v, alone, false)
	if err != nil {
		return nil, err
	}
	if c.pool, err = pool.OpenElastic(c.disk, pool.Elastic{Account: m.env.Account, Base: c.baseDisk(), ReadOnly: true}); err != nil {
		c.close()
		return nil, fmt.Errorf("its copy on %s: %w", l.domain, err)
	}
	return c, nil
}

// check opens each current leg by itself, and with data compares it with the first.
func (o *owned) check(ctx context.Context, data bool, compared *uint64) (problems []string, err error) {
	_, v, err := o.legs.owner()
	if err != nil {
		return nil, err
	}
	// Reading the metadata through the mirror repairs it.
	_ = o.withPool(func(inner *pool.Pool) error { // if the pool does not open, the check of each leg says why
		if data {
			problems, err = o.repairData(ctx, inner)
		}
		return nil
	})
	if err != nil {
		return problems, err
	}
	own := *v
	own.Base, own.Key = 0, "" // its template has a check of its own, and ciphertext can be compared without the key
	var copies []*content
	legs := o.legs.list()
	for _, l := range legs {
		c, err := o.manager.openLegAlone(&own, l)
		if err != nil {
			return problems, err
		}
		defer c.close()
		for _, problem := range c.pool.Check() {
			problems = append(problems, fmt.Sprintf("its copy on %s: %s", l.domain, problem))
		}
		if copies = append(copies, c); !slices.Equal(c.pool.Volumes(), copies[0].pool.Volumes()) {
			return append(problems, fmt.Sprintf("its copies on %s and %s have different maps", legs[0].domain, l.domain)), nil
		}
	}
	if !data {
		return problems, nil
	}
	for _, inner := range copies[0].pool.Volumes() {
		if err := compareData(ctx, legs, copies, inner.Name, compared); err != nil {
			return problems, err
		}
	}
	return problems, nil
}

// repairData scrubs a volume at full speed, and describes the damage that it has found.
func (o *owned) repairData(ctx context.Context, inner *pool.Pool) (problems []string, err error) {
	var found mirror.Findings
	for at, size := uint64(0), o.legs.mirror.Size(); at < size && err == nil; at += scrubChunk {
		var more mirror.Findings
		if more, err = o.legs.mirror.Scrub(at, min(scrubChunk, size-at), inner.Holds); err == nil {
			err = ctx.Err()
		}
		found.Add(more)
	}
	if found.Repaired > 0 {
		problems = append(problems, fmt.Sprintf("%d of its blocks were damaged on one copy, and are repaired now", found.Repaired))
	}
	if found.Lost > 0 {
		problems = append(problems, fmt.Sprintf("%d of its blocks have no sound copy", found.Lost))
	}
	return problems, err
}

// compareData reads a disk of the private pool from all legs.
func compareData(ctx context.Context, legs []*leg, copies []*content, name string, compared *uint64) error {
	var disks []block.Disk
	for _, c := range copies {
		d, err := c.pool.Volume(name)
		if err != nil {
			return err
		}
		defer d.Close()
		disks = append(disks, d)
	}
	buffer := layer.NewBuffer(1 << 20)
	defer buffer.Free()
	other := buffer.Bytes
	return eachData(disks[0], func(offset uint64, data []byte) error {
		for i := 1; i < len(disks); i++ {
			if err := block.ReadAt(disks[i], other[:len(data)], offset); err != nil {
				return fmt.Errorf("its copy on %s: %w", legs[i].domain, err)
			}
			if !bytes.Equal(data, other[:len(data)]) {
				return fmt.Errorf("its copies on %s and %s differ in the %d bytes from %d of %s", legs[0].domain, legs[i].domain, len(data), offset, name)
			}
		}
		*compared += uint64(len(data))
		return ctx.Err()
	})
}
