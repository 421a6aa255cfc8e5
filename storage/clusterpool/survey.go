package clusterpool

import (
	"cmp"
	"slices"

	"ringo/storage/catalog"
)

// survey sorts out the few volumes of a catalog that this node's periodic work has to look at. It is made once for each
// version of the catalog, so an idle node does no work for the volumes of other nodes. Each list is in the order of IDs.
type survey struct {
	state       *catalog.State
	definitions uint64 // their version

	irregular []*catalog.Volume
	// held are the volumes that the catalog gives to this node, as their owner or as a reader.
	held []*catalog.Volume
	// These have no owner, and may need a repair, new headers or a scrub.
	toRepair, toScrub []*catalog.Volume
	// unreported are the adopted volumes whose content the catalog has yet to learn.
	unreported []*catalog.Volume
}

// surveyOf returns the survey of a catalog, which the caller must not change.
func (m *Manager) surveyOf(s *catalog.State) *survey {
	all := m.definitions.Load()
	next := &survey{state: s}
	if all != nil {
		next.definitions = all.version
	}
	if last := m.surveyed.Load(); last != nil && last.state == s && last.definitions == next.definitions {
		return last
	}
	for _, v := range s.Volumes {
		isSettled, p := settled(s, v), s.Pools[v.Pool]
		if !isSettled || !v.Listed() || v.Damaged || v.Scrub.Differing > 0 || len(v.Unreadable) > 0 {
			next.irregular = append(next.irregular, v)
		}
		if v.Owner == m.env.Node || v.Readers[m.env.Node] != 0 {
			next.held = append(next.held, v)
		}
		if v.Owner == "" && (!isSettled || all.outdate(v)) {
			next.toRepair = append(next.toRepair, v)
		}
		if v.Owner == "" && (p.AwaitsScrub(v) || v.Checksums.Salt == 0 && !p.Integrity.NoChecksums) {
			next.toScrub = append(next.toScrub, v)
		}
		if v.Unreported && !v.Deleting {
			next.unreported = append(next.unreported, v)
		}
	}
	for _, list := range [][]*catalog.Volume{next.irregular, next.held, next.toRepair, next.toScrub, next.unreported} {
		slices.SortFunc(list, func(a, b *catalog.Volume) int { return cmp.Compare(a.ID, b.ID) })
	}
	m.surveyed.Store(next)
	return next
}

// Irregular returns the volumes of a pool that are in the trash, are being deleted, lack a copy, have one too many, are
// moving or are damaged. They are sorted by name.
func (m *Manager) Irregular(s *catalog.State, pool string) (some []*catalog.Volume) {
	for _, v := range m.surveyOf(s).irregular {
		if v.Pool == pool {
			some = append(some, v)
		}
	}
	slices.SortStableFunc(some, func(a, b *catalog.Volume) int { return cmp.Compare(a.Name, b.Name) })
	return some
}

// Held returns the volumes that the catalog gives to this node, as their owner or as a reader. The list must not be changed.
func (m *Manager) Held() []*catalog.Volume { return m.surveyOf(m.State()).held }

// HasFailedLUN reports whether this node has found a LUN of the catalog unreachable.
func (m *Manager) HasFailedLUN(s *catalog.State) bool {
	for id := range s.LUNs {
		if m.Route(id).Failed {
			return true
		}
	}
	return false
}
