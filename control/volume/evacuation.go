package volume

import (
	"cmp"
	"fmt"
	"slices"

	v1 "ringo/api/v1"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

func lunID(id catalog.ID) string { return fmt.Sprintf("%016x", uint64(id)) }

func lunState(s *catalog.State, l *catalog.LUN) string {
	if l.State == catalog.Evacuating && s.SlabsToMove(l.ID) == 0 {
		return v1.LUNEvacuated
	}
	return cmp.Or(string(l.State), v1.LUNActive)
}

// LUNsWithProgress describes LUNs like the method LUNs, and adds the progress of their evacuations, which is
// slower to compute. If IDs are given, it describes only these LUNs.
func (m *Manager) LUNsWithProgress(pool string, only ...catalog.ID) (all []v1.PoolLUN) {
	pools := m.node.Pools.Manager(pool)
	if pools == nil {
		return nil
	}
	described, s := m.LUNs(pool), pools.State()
	for _, l := range s.LUNsOf(pool) {
		i := slices.IndexFunc(described, func(x v1.PoolLUN) bool { return x.ID == lunID(l.ID) })
		if i < 0 || only != nil && !slices.Contains(only, l.ID) {
			continue
		}
		x := described[i]
		x.State = lunState(s, l)
		if l.State != catalog.Active {
			e := pools.Evacuation(s, l)
			x.Evacuation = &v1.Evacuation{Total: e.Total, Left: e.Left, Obstacle: e.Obstacle}
			if next := s.LUNs[l.Successor]; next != nil {
				x.Evacuation.Successor = s.NameOf(next)
			}
		}
		all = append(all, x)
	}
	return all
}

// DescribeIO converts the measurements of a disk or of a route for the API.
func DescribeIO(l *block.LatencyMonitor) *v1.IO {
	if l == nil {
		return nil
	}
	return &v1.IO{Requests: l.Requests, Errors: l.Errors, Latency: l.Mean.Seconds(), Slow: l.Slow}
}
