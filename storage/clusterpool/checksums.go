package clusterpool

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/internal/release"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
)

// storesPerSecond is how many dirty segments of checksums an open volume writes each second in the background. After a
// crash the unstored checksums have to be computed again, so few should be pending. The limit lets a busy volume
// collect more updates for each write of a segment.
const storesPerSecond = 4

// newIntegrity returns the Integrity of a new pool, whose first scrub is due after one interval.
func (m *Manager) newIntegrity() (i catalog.Integrity) {
	if m.Level() >= release.Level04 {
		i.Began = time.Now().Unix()
	}
	return i
}

// newChecksums returns the Checksums of a new volume in a pool.
func (m *Manager) newChecksums(p *catalog.Pool) catalog.Checksums {
	if p.Integrity.NoChecksums || m.Level() < release.Level04 {
		return catalog.Checksums{}
	}
	return catalog.Checksums{Salt: uint64(newID()), Complete: true}
}

// setLayout gives all legs the volume's current layout. Adding checksums moves no byte that the private pool can use at
// that time.
func (s *legSet) setLayout(v *catalog.Volume) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.layout.Store(new(slab.LayoutOf(&s.pool, &v.Description)))
	for _, l := range s.legs {
		l.slabs.SetLayout(*s.layout.Load())
	}
}

// useChecksums makes the mirror verify the volume's checksums, if it has any. The mirror drops the checksums that it
// has cached.
func (s *legSet) useChecksums(v *catalog.Volume) {
	if c := v.Checksums; c.Salt != 0 {
		s.mirror.UseChecksums(c.Salt, c.Complete)
	}
}

// checksumLayout returns the layout that a volume without checksums would get now.
func checksumLayout(p *catalog.Pool, v *catalog.Volume) slab.Layout {
	return slab.Layout{Slab: slab.Size(p.Slab), Checksums: true, Base: slab.Size(p.Slab).Data(v.Length)}
}

// WhyNoChecksums says why a volume without checksums cannot get them now. It returns nil if it can.
func (m *Manager) WhyNoChecksums(s *catalog.State, v *catalog.Volume) error {
	p := s.Pools[v.Pool]
	layout := checksumLayout(p, v)
	switch {
	case m.Level() < release.Level04:
		return release.ErrNotFinal
	case p.Integrity.NoChecksums:
		return errors.New("they are turned off for the pool")
	case v.Unequal || v.Count(catalog.Current) != len(v.Legs):
		return errRepairing
	}
	// Checksums may take at most half of the remaining room. The VM needs the last slabs more.
	if i := slices.IndexFunc(v.Legs, func(g catalog.Leg) bool { return v.Length+s.Room(v, g.Domain)/2 < layout.Slabs(0) }); i >= 0 {
		return fmt.Errorf("%s has no room for them", v.Legs[i].Domain)
	}
	return nil
}

func (m *Manager) getsChecksums(s *catalog.State, v *catalog.Volume) bool {
	return v.Checksums.Salt == 0 && v.Listed() && !v.Incomplete && m.WhyNoChecksums(s, v) == nil
}

// addChecksums gives an older volume room for checksums, and makes its writes record them. A scrub computes the
// checksums of the existing data.
func (o *owned) addChecksums() error {
	o.updating.Lock()
	defer o.updating.Unlock()
	s, v, err := o.legs.owner()
	if err != nil {
		return err
	}
	if o.manager.getsChecksums(s, v) {
		// Base covers all slabs that are labelled, so the private pool cannot grow beyond it before label has run.
		layout := checksumLayout(&o.legs.pool, v)
		err := o.update(catalog.Update{
			Grant:     &catalog.Grant{Least: layout.Slabs(0), Most: layout.Slabs(0)},
			Checksums: &catalog.Checksums{Salt: uint64(newID()), Base: layout.Base, Slabs: layout.Slabs(0)},
		})
		if _, v, _ = o.legs.owner(); err != nil || v == nil {
			return err
		}
	}
	if v.Checksums.Salt == 0 || o.legs.mirror.HasChecksums() {
		return nil
	}
	if err := o.space.label(v.Length); err != nil {
		return err
	}
	if err := errors.Join(o.legs.mirror.Track(), o.legs.mirror.Prepare(o.legs.layout.Load().Data(v.Length))); err != nil {
		return err
	}
	o.legs.useChecksums(v)
	return nil
}

// followLayout switches to the layout with checksums once the catalog has it, even if the answer to that update was
// lost. The headers name the new layout before anything is written in it. The caller holds updating.
func (o *owned) followLayout(v *catalog.Volume) error {
	if v.Checksums.Salt == 0 || o.legs.layout.Load().Checksums {
		return nil
	}
	if err := o.legs.stamper.stamp(); err != nil {
		return err
	}
	o.legs.setLayout(v)
	return nil
}

// Hurry makes the volume store its checksums without delay until Thaw, so that Freeze has few left to store.
func (d *Disk) Hurry() {
	d.owned.hurried.Store(true)
	d.owned.hurry.Notify()
}
