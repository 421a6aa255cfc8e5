package clusterpool

import (
	"cmp"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

const (
	choreInterval = 3 * time.Second
	// orphanTime is how long this node may own a volume that it does not have open, as it does between
	// a failover and the start of the VM.
	orphanTime = time.Minute
)

// housekeeper looks after the volumes and LUNs that no open volume does. Every node has one; the
// catalog settles their races.
type housekeeper struct {
	*Manager
	orphans map[catalog.ID]time.Time // when each orphan was first seen
	failed  map[catalog.ID]time.Time // when a repair last failed
	// scrubFailed says when a scrub of each volume last failed.
	scrubFailed map[catalog.ID]time.Time
}

func (h *housekeeper) run() {
	chores := h.chores.Watch()
	defer chores.Close()
	h.failed, h.scrubFailed = map[catalog.ID]time.Time{}, map[catalog.ID]time.Time{}
	repairing, scrubbing, adopting := make(turn, 1), make(turn, 1), make(turn, 1)
	for {
		select {
		case <-time.After(choreInterval/2 + rand.N(choreInterval)):
		case <-chores.C:
		case <-h.life.Done():
			return
		}
		s := h.State()
		h.growLUNs(s)
		h.followLUNs(s)
		h.tidy(s)
		h.retries.expire(s)
		h.reportDamage()
		h.startScrubs(s)
		h.goUnlessRunning(repairing, h.repairIdle)
		h.goUnlessRunning(scrubbing, h.scrubIdle)
		h.goUnlessRunning(adopting, h.finishAdoptions)
	}
}

// goUnlessRunning starts a chore in the background, unless its previous run still holds t. A chore may take hours.
func (h *housekeeper) goUnlessRunning(t turn, chore func()) {
	select {
	case t <- struct{}{}:
		h.work.Go(func() {
			defer t.give()
			chore()
		})
	default:
	}
}

// growLUNs gives the pools the slabs of LUNs that have grown.
func (h *housekeeper) growLUNs(s *catalog.State) {
	for _, id := range slices.Sorted(maps.Keys(s.LUNs)) {
		l := s.LUNs[id]
		if slabs := slab.Size(s.Pools[l.Pool].Slab).Count(h.Route(id).Size); slabs > l.Slabs {
			if h.propose(h.life, &catalog.Change{SizeLUN: &catalog.SizeLUN{LUN: id, Slabs: slabs}}) == nil {
				h.env.Infof("pool %s: %s has grown to %d slabs", l.Pool, l, slabs)
			}
		}
	}
}

// tidy gives up what the catalog has for this node although it is not open, and empties the trash.
func (h *housekeeper) tidy(s *catalog.State) {
	orphans := map[catalog.ID]time.Time{}
	found := h.surveyOf(s)
	for _, v := range found.irregular {
		if v.Trashed != 0 && !v.Deleting && time.Since(time.Unix(v.Trashed, 0)) >= pool.Retention {
			_ = h.propose(h.life, &catalog.Change{Edit: &catalog.Edit{Volume: v.ID, Epoch: v.Epoch, Delete: true}}) // it may have clones
		}
	}
	for _, v := range found.held {
		if h.lookup(v.ID) != nil && v.Readers[h.env.Node] == 0 {
			continue // it is open, as nearly all are
		}
		h.ifIdle(v.ID, func(v *catalog.Volume, owned, shared bool) {
			if v.Readers[h.env.Node] != 0 && !shared {
				h.unshare(v.ID)
			}
			if v.Owner != h.env.Node || owned {
				return
			}
			if orphans[v.ID] = cmp.Or(h.orphans[v.ID], time.Now()); h.isSpent(v) || h.creationFailed(v) || time.Since(orphans[v.ID]) >= orphanTime {
				_ = h.abandon(h.life, v) // the next round tries again
			}
		})
	}
	h.orphans = orphans
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.spent, func(id catalog.ID, epoch uint64) bool {
		return s.Volumes[id] == nil && epoch <= s.Clock || s.Volumes[id] != nil && s.Volumes[id].Epoch > epoch
	})
}

// selectVolumes returns volumes in the order of their IDs.
func selectVolumes(s *catalog.State, which func(*catalog.Volume) bool) (some []*catalog.Volume) {
	for _, v := range s.Volumes {
		if which(v) {
			some = append(some, v)
		}
	}
	slices.SortFunc(some, func(a, b *catalog.Volume) int { return cmp.Compare(a.ID, b.ID) })
	return some
}

// ifIdle calls f under a volume's lock, unless it is being opened or closed, and says how this node has
// it open.
func (m *Manager) ifIdle(id catalog.ID, f func(v *catalog.Volume, owned, shared bool)) {
	m.mu.Lock()
	busy := m.locks[id] != nil
	m.mu.Unlock()
	if busy {
		return
	}
	defer m.lock(id)()
	m.mu.Lock()
	shared, v := m.shared[id] != nil, m.State().Volumes[id]
	owned := v != nil && slices.ContainsFunc(m.sets, func(s *legSet) bool { return s.id == id && s.epoch.Load() == v.Epoch })
	m.mu.Unlock()
	if v != nil {
		f(v, owned, shared)
	}
}

// repairIdle repairs the volumes without an owner, one after the other.
func (h *housekeeper) repairIdle() {
	maps.DeleteFunc(h.failed, func(_ catalog.ID, at time.Time) bool { return time.Since(at) > time.Minute })
	s := h.State()
	volumes := h.surveyOf(s).toRepair
	if h.HasFailedLUN(s) {
		volumes = selectVolumes(s, func(v *catalog.Volume) bool { return v.Owner == "" })
	}
	for _, v := range volumes {
		s := h.State()
		if v = s.Volumes[v.ID]; v == nil || v.Owner != "" || !h.failed[v.ID].IsZero() || !h.needsRepair(s, v) && !h.needsStamp(v) {
			continue
		}
		if err := h.repair(v.ID, nil); err != nil && !errors.Is(err, catalog.ErrStale) {
			h.failed[v.ID] = time.Now()
		}
	}
}

// needsRepair reports whether an owner on this node could do something for a volume now.
func (m *Manager) needsRepair(s *catalog.State, v *catalog.Volume) bool {
	usable := slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.State == catalog.Current && m.reachable(&g) })
	return (usable || v.Deleting) && (v.Unequal && m.retries.of(stepKey{volume: v.ID}).due() || !v.Unequal && m.plan(s, v) != repairStep{})
}

// purge deletes a volume for good, and frees its slabs now where they are reachable.
func (m *Manager) purge(v *catalog.Volume) error {
	if err := m.edit(v, catalog.Edit{Delete: true}); err != nil {
		return err
	}
	_ = m.repair(v.ID, nil) // else the housekeeping does it
	return nil
}

// EvictFromTrash purges one volume in the trash of any pool, and reports whether there was one.
func (m *Manager) EvictFromTrash() bool {
	for _, pool := range slices.Sorted(maps.Keys(m.State().Pools)) {
		if m.evictTrash(pool, func(string) bool { return true }) {
			return true
		}
	}
	return false
}

// evictTrash purges the oldest volume in the trash of a pool that frees slabs now in a domain that
// needs them, and reports whether there was one.
func (m *Manager) evictTrash(pool string, needs func(domain string) bool) bool {
	s, templates := m.State(), map[catalog.ID]bool{}
	for _, v := range s.Volumes {
		templates[v.Base] = templates[v.Base] || !v.Deleting
	}
	helps := func(g catalog.Leg) bool { return needs(g.Domain) && m.reachable(&g) }
	trash := selectVolumes(s, func(v *catalog.Volume) bool {
		return v.Pool == pool && v.Trashed != 0 && !v.Deleting && !templates[v.ID] && slices.ContainsFunc(v.Legs, helps)
	})
	return len(trash) > 0 && m.purge(slices.MinFunc(trash, func(a, b *catalog.Volume) int { return cmp.Compare(a.Trashed, b.Trashed) })) == nil
}
