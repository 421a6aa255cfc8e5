package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/internal/limits"
	"ringo/internal/release"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
)

// FindLUN finds a LUN of a pool by its name. A new disk may have the same name as the disk that it replaces. The plain
// name then means the disk that is out of use, and the other disk needs its catalog.LUN.TaggedName.
func (m *Manager) FindLUN(pool, name string) (*catalog.LUN, error) {
	named := slices.DeleteFunc(m.State().LUNsOf(pool), func(l *catalog.LUN) bool { return l.String() != name && l.TaggedName() != name })
	if len(named) == 0 {
		return nil, noSuchLUN(m.State(), pool, name)
	}
	if len(named) == 1 {
		return named[0], nil
	}
	out := slices.DeleteFunc(slices.Clone(named), func(l *catalog.LUN) bool { return l.State == catalog.Active && m.usable(l) })
	if len(out) == 1 {
		return out[0], nil
	}
	var names []string
	for _, l := range named {
		names = append(names, l.TaggedName())
	}
	return nil, fmt.Errorf("%w: pool %s has %d disks named %s; name one of %s", catalog.ErrInvalid, pool, len(named), name, strings.Join(names, ", "))
}

// noSuchLUN returns the error for an unknown name. It lists the pool's LUNs, since a missing disk has lost the name
// that the user knows.
func noSuchLUN(s *catalog.State, pool, name string) error {
	var names []string
	for _, l := range s.LUNsOf(pool) {
		names = append(names, s.NameOf(l))
	}
	return fmt.Errorf("%s: %w in pool %s, which has: %s", name, catalog.ErrNotFound, pool, strings.Join(names, ", "))
}

// FindLUNs returns the IDs of the named LUNs. The name of a SAN or of a node stands for all of its LUNs in the pool.
func (m *Manager) FindLUNs(pool string, names []string) (ids []catalog.ID, err error) {
	for _, name := range names {
		before := len(ids)
		for _, l := range m.State().LUNsOf(pool) {
			if strings.HasPrefix(l.String(), name+"/") || strings.HasPrefix(l.String(), name+":") {
				ids = append(ids, l.ID)
			}
		}
		if len(ids) == before {
			l, err := m.FindLUN(pool, name)
			if err != nil {
				return nil, err
			}
			ids = append(ids, l.ID)
		}
	}
	return ids, nil
}

// CanMoveCopies fails below level 0.4, where the catalog has no catalog.LUNState.
func (m *Manager) CanMoveCopies() error {
	return m.Level().Require(release.Level04, "evacuating, failing or replacing a disk")
}

func (m *Manager) mark(ctx context.Context, mark catalog.Mark) error {
	if err := m.CanMoveCopies(); err != nil {
		return err
	}
	if err := m.propose(ctx, &catalog.Change{Mark: &mark}); err != nil {
		return err
	}
	m.failures.Notify()
	m.chores.Notify()
	return nil
}

// Evacuate begins to move all copies off some LUNs, if the others have room. The volumes' owners do the work.
func (m *Manager) Evacuate(ctx context.Context, pool string, names ...string) error {
	ids, err := m.FindLUNs(pool, names)
	if err != nil {
		return err
	}
	return m.evacuate(ctx, pool, catalog.Mark{LUNs: ids, State: catalog.Evacuating})
}

// Replace evacuates a LUN, as far as possible to its successor, and then removes it from the pool. A LUN that an
// administrator has failed stays out of use meanwhile.
//
// In a local pool, the legs on the old disk may also hold slabs on other disks, which the new legs need. If the old
// disk is out of use anyway, Replace then removes it at once.
func (m *Manager) Replace(ctx context.Context, old *catalog.LUN, successor catalog.ID) error {
	s := m.State()
	if next := s.LUNs[successor]; next == nil || next.ID == old.ID || next.Pool != old.Pool || next.State != catalog.Active {
		return fmt.Errorf("%w: the successor of %s must be another active disk or LUN of its pool", catalog.ErrInvalid, s.NameOf(old))
	}
	err := m.evacuate(ctx, old.Pool, catalog.Mark{LUNs: []catalog.ID{old.ID}, State: catalog.Evacuating, Successor: successor})
	now := s.LUNs[old.ID]
	switch _, stuck := errors.AsType[stuckError](err); {
	case !stuck || now == nil || !spansFrom(s, now) || s.LUNs[successor].FreeSlabs() < now.Slabs-now.FreeSlabs():
		return err
	case now.State != catalog.Failed && !m.Route(now.ID).Failed:
		return fmt.Errorf("%w; or fail %s first, which leaves its volumes without that copy until it is rebuilt", err, s.NameOf(now))
	}
	return m.RemoveLUN(ctx, now.Pool, now.TaggedName())
}

// spansFrom reports whether a mirrored volume has a leg that lies partly on l and partly on another LUN.
func spansFrom(s *catalog.State, l *catalog.LUN) bool {
	return slices.ContainsFunc(s.VolumesOf(l.Pool), func(v *catalog.Volume) bool {
		return v.Copies > 1 && slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool {
			return g.On(l.ID) && slices.ContainsFunc(g.Runs, func(r catalog.Run) bool { return r.LUN != l.ID })
		})
	})
}

// stuckError says why copies cannot move.
type stuckError string

func (e stuckError) Error() string { return fmt.Sprintf("%v: %s", catalog.ErrInvalid, string(e)) }
func (e stuckError) Unwrap() error { return catalog.ErrInvalid }

func (m *Manager) evacuate(ctx context.Context, pool string, mark catalog.Mark) error {
	if err := m.CanMoveCopies(); err != nil {
		return err
	}
	(&Pool{m, pool}).awaitRoutes()
	s := m.State().Snapshot()
	for _, id := range mark.LUNs {
		switch l := s.LUNs[id]; {
		case l == nil || l.State != catalog.Failed:
		case mark.Successor != 0:
			mark.State = catalog.Failed
		default:
			return fmt.Errorf("%w: %s is failed, so its copies are being rebuilt already", catalog.ErrInvalid, s.NameOf(l))
		}
	}
	if err := s.Apply(&catalog.Change{Mark: &mark}); err != nil {
		return err
	}
	if stuck := s.Stuck(pool, mark.LUNs, m.usable); len(stuck) > 0 {
		return stuckError(m.whyStuck(s, stuck))
	}
	return m.mark(ctx, mark)
}

// IsBlank reports whether a LUN answers but has no header. That happens when it was deleted and created again under the
// same name.
func (m *Manager) IsBlank(l *catalog.LUN) bool {
	r := m.Route(l.ID)
	return r.Failed && errors.Is(r.Why, slab.ErrNone)
}

// whyStuck explains why the volumes that catalog.State.Stuck has returned cannot move.
func (m *Manager) whyStuck(s *catalog.State, stuck []*catalog.Volume) string {
	v, domains, slabs := stuck[0], map[string]bool{}, uint64(0)
	for _, l := range s.LUNsOf(v.Pool) {
		if l.State == catalog.Active && m.usable(l) {
			domains[l.Domain()] = true
		}
	}
	if len(domains) == 0 {
		return fmt.Sprintf("no other disk or LUN can take volume %s%s; add one", v.Name, v.TrashNote())
	}
	if len(domains) < v.Copies {
		return fmt.Sprintf("volume %s%s needs %d places for its copies, and only %s would be left; add a disk or LUN, or lower its copies",
			v.Name, v.TrashNote(), v.Copies, strings.Join(slices.Sorted(maps.Keys(domains)), " and "))
	}
	for _, v := range stuck {
		slabs += uint64(v.Length)
	}
	return fmt.Sprintf("the other disks or LUNs have no room for copies of %s, such as volume %s%s; add space, or delete volumes for good",
		limits.FormatBytes(slabs*s.Pools[v.Pool].Slab), v.Name, v.TrashNote())
}

// Fail takes LUNs out of use at once, and has their copies rebuilt where there is room. It refuses unless each affected
// volume has another copy that can be read.
func (m *Manager) Fail(ctx context.Context, pool string, names ...string) error {
	ids, err := m.FindLUNs(pool, names)
	if err != nil {
		return err
	}
	mark := catalog.Mark{LUNs: ids, State: catalog.Failed}
	s := m.State().Snapshot()
	if len(ids) == 1 && s.LUNs[ids[0]] != nil { // a replacement that has begun continues
		mark.Successor = s.LUNs[ids[0]].Successor
	}
	if err := s.Apply(&catalog.Change{Mark: &mark}); err != nil {
		return err
	}
	for _, id := range ids {
		if err := m.checkOtherCopies(ctx, s, s.LUNs[id]); err != nil {
			return err
		}
	}
	return m.mark(ctx, mark)
}

// Activate puts LUNs back into use that are evacuating, being replaced, or failed. Copies that have already moved stay
// in their new places.
func (m *Manager) Activate(ctx context.Context, pool string, names ...string) error {
	ids, err := m.FindLUNs(pool, names)
	if err != nil {
		return err
	}
	return m.mark(ctx, catalog.Mark{LUNs: ids})
}

// Rebuild marks all unreachable LUNs of a pool as lost, so that their copies are replaced without waiting for
// replaceAfter. It returns the IDs of these LUNs.
func (m *Manager) Rebuild(ctx context.Context, pool string) (ids []catalog.ID, err error) {
	for _, l := range m.State().LUNsOf(pool) {
		if m.Route(l.ID).Failed {
			ids = append(ids, l.ID)
		}
	}
	if len(ids) == 0 {
		return nil, fmt.Errorf("%w: all disks and LUNs of pool %s answer; to rebuild the copies of one, fail or evacuate it", catalog.ErrInvalid, pool)
	}
	return ids, m.mark(ctx, catalog.Mark{LUNs: ids, State: catalog.Lost, Only: new(catalog.Active)})
}

// followLUNs activates the lost LUNs that answer again, and removes the replaced ones that are empty.
func (h *housekeeper) followLUNs(s *catalog.State) {
	for _, id := range slices.Sorted(maps.Keys(s.LUNs)) {
		switch l := s.LUNs[id]; {
		case l.State == catalog.Lost && h.Route(id).Ready && !h.Route(id).Failed:
			_ = h.propose(h.life, &catalog.Change{Mark: &catalog.Mark{LUNs: []catalog.ID{id}, Only: new(catalog.Lost)}}) // the next round tries again
		case l.Successor != 0 && s.SlabsToMove(id) == 0:
			if h.propose(h.life, &catalog.Change{RemoveLUN: id, Replaced: true}) == nil {
				h.env.Infof("pool %s: %s is replaced, and has left the pool", l.Pool, s.NameOf(l))
			}
		}
	}
}

// Evacuation is the progress of a LUN that is not active.
type Evacuation struct {
	Total, Left uint64 // bytes; Left is 0 only when the LUN has no copy
	Obstacle    string // why it cannot finish; empty if it can
}

// Evacuation describes how far the copies of a LUN have moved.
func (m *Manager) Evacuation(s *catalog.State, l *catalog.LUN) (e Evacuation) {
	if l.State == catalog.Active {
		return e
	}
	size := s.Pools[l.Pool].Slab
	for _, v := range s.VolumesOf(l.Pool) {
		left, copied := uint64(0), 0.0
		for _, g := range v.Legs {
			r := g.Resync
			if g.State != catalog.Removed && g.On(l.ID) {
				left += uint64(g.Length()) * size
			} else if g.State == catalog.Empty && r != nil && r.Total > 0 {
				copied = max(copied, 1-float64(r.Left)/float64(r.Total))
			}
		}
		if left == 0 {
			continue
		}
		e.Left += max(uint64(float64(left)*(1-copied)), 1)
		if m.AvailableCopies(v) == 0 && e.Obstacle == "" {
			e.Obstacle = fmt.Sprintf("no current copy of volume %s%s can be read; bring its disk back, or salvage or delete it", v.Name, v.TrashNote())
		}
	}
	e.Total = max(uint64(l.ToMove)*size, e.Left)
	if e.Left > 0 && e.Obstacle == "" {
		if stuck := s.Stuck(l.Pool, []catalog.ID{l.ID}, m.usable); len(stuck) > 0 {
			e.Obstacle = m.whyStuck(s, stuck)
		}
	}
	return e
}
