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

// storesPerSecond is how many segments of checksums an open volume writes each second, ahead of need. A crash
// loses the checksums that are not stored, so the fewer the better; a busy volume collects them for longer.
const storesPerSecond = 4

// newIntegrity returns that of a new pool, whose first scrub is due after an interval.
func (m *Manager) newIntegrity() (i catalog.Integrity) {
	if m.Level() >= release.Level04 {
		i.Began = time.Now().Unix()
	}
	return i
}

// newChecksums returns those of a new volume in a pool.
func (m *Manager) newChecksums(p *catalog.Pool) catalog.Checksums {
	if p.Integrity.NoChecksums || m.Level() < release.Level04 {
		return catalog.Checksums{}
	}
	return catalog.Checksums{Salt: uint64(newID()), Complete: true}
}

// setLayout gives all legs that of a volume. Adding checksums moves no byte that the private pool can use then.
func (s *legSet) setLayout(v *catalog.Volume) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.layout.Store(new(slab.LayoutOf(&s.pool, &v.Description)))
	for _, l := range s.legs {
		l.slabs.SetLayout(*s.layout.Load())
	}
}

// useChecksums has the mirror verify with those of a volume, if it has any, and forget what it has cached.
func (s *legSet) useChecksums(v *catalog.Volume) {
	if c := v.Checksums; c.Salt != 0 {
		s.mirror.UseChecksums(c.Salt, c.Complete)
	}
}

// checksumLayout returns the layout that a volume without checksums would get now.
func checksumLayout(p *catalog.Pool, v *catalog.Volume) slab.Layout {
	return slab.Layout{Slab: slab.Size(p.Slab), Checksums: true, Base: slab.Size(p.Slab).Data(v.Length)}
}

// WhyNoChecksums says why a volume without checksums does not get them now; nil if it does.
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
	// Its VM needs the last slabs of a domain more.
	if i := slices.IndexFunc(v.Legs, func(g catalog.Leg) bool { return v.Length+s.Room(v, g.Domain)/2 < layout.Slabs(0) }); i >= 0 {
		return fmt.Errorf("%s has no room for them", v.Legs[i].Domain)
	}
	return nil
}

func (m *Manager) getsChecksums(s *catalog.State, v *catalog.Volume) bool {
	return v.Checksums.Salt == 0 && v.Listed() && !v.Incomplete && m.WhyNoChecksums(s, v) == nil
}

// addChecksums gives an older volume room for checksums, and has its writes record them. A scrub computes the others.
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

// followLayout takes up the checksums that an update has added, whose answer may have been lost. The headers name the
// layout before anything is written by it. The caller holds updating.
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

// Hurry has the volume store its checksums without delay from now until Thaw, so that a Freeze finds few.
func (d *Disk) Hurry() {
	d.owned.hurried.Store(true)
	d.owned.hurry.Notify()
}
