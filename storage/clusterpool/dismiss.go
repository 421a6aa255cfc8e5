package clusterpool

import (
	"context"
	"maps"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/storage/catalog"
)

// noticeTime is how long a node may take to notice that its key was preempted: both initiators check
// their reservations every 10 s.
const noticeTime = 12 * time.Second

// FenceNode is for a member that is about to be removed, which frees the volumes of its local VMs. It may
// only be cut off, and a reservation lets its reads pass: they would return the data of the slabs' next
// users. So it loses its routes first, and gets the time to notice that.
func (m *Manager) FenceNode(ctx context.Context, node string) error {
	s := m.State()
	uses := func(v *catalog.Volume) bool {
		return v.Readers[node] != 0 || v.Owner == node && v.Holder.Kind == catalog.LocalVM
	}
	if len(selectVolumes(s, uses)) == 0 {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(s.LUNs)) {
		if r, ok := s.LUNs[id].Routes[node]; ok {
			if err := m.propose(ctx, &catalog.Change{Retire: &catalog.RouteList{LUN: id, Routes: []catalog.Route{r}}}); err != nil {
				return err
			}
		}
	}
	closing, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	_ = m.await(closing, func(s *catalog.State) (bool, error) { // the routes to a LUN that is dead stay open
		return !slices.ContainsFunc(slices.Collect(maps.Values(s.LUNs)), func(l *catalog.LUN) bool {
			return slices.ContainsFunc(l.Retired, func(r catalog.Route) bool { return r.Node == node })
		}), nil
	})
	wait.Sleep(ctx, noticeTime)
	return ctx.Err()
}
