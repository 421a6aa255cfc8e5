package replica

import (
	"slices"
	"time"

	"ringo/api/v1"
	"ringo/internal/release"
)

// crowdedPool is the percentage of its limit of volumes above which a plain pool gets no additional recovery points. The
// remainder is left for syncs, promotions and VMs.
const crowdedPool = 83

// retention says which recovery points a replica keeps.
type retention struct{ last, hourly, daily int }

func valueOr(p *int, otherwise int) int {
	if p != nil {
		return *p
	}
	return otherwise
}

func (d *definition) retention() retention {
	return retention{valueOr(d.KeepLast, v1.DefaultKeepLast), valueOr(d.KeepHourly, v1.DefaultKeepHourly), valueOr(d.KeepDaily, v1.DefaultKeepDaily)}
}

// apply returns the points to keep in addition to the newest, which is the last element of all.
//
// Each hour and each UTC day is represented by its first point, so no number of later syncs can displace that
// point. Only periods that have a point count. Nothing therefore expires while the source is unreachable, or
// because the clock jumps.
func (r retention) apply(all []point) (others []point) {
	keep := make([]bool, len(all))
	for period, count := range map[time.Duration]int{time.Hour: r.hourly, 24 * time.Hour: r.daily} {
		for i := len(all) - 1; i >= 0 && count > 0; i-- {
			if i == 0 || !all[i-1].Taken.Truncate(period).Equal(all[i].Taken.Truncate(period)) {
				keep[i] = true
				count--
			}
		}
	}
	for i, p := range all[:len(all)-1] {
		if keep[i] || p.Held || i >= len(all)-r.last {
			others = append(others, p)
		}
	}
	return others
}

// dropOne removes one point that is not held. It takes the oldest if that is older than the daily retention, and
// otherwise the newest.
func (r retention) dropOne(others []point, now time.Time) []point {
	var free []int
	for i, p := range others {
		if !p.Held {
			free = append(free, i)
		}
	}
	if len(free) == 0 {
		return others
	}
	i := free[len(free)-1]
	if now.Sub(others[free[0]].Taken) > time.Duration(r.daily)*24*time.Hour {
		i = free[0]
	}
	return slices.Delete(others, i, i+1)
}

// isCrowded reports whether the replica's pool is near its limit of volumes.
func (h *lockedReplica) isCrowded() bool {
	used, limit, isPlain := h.env.Node.Pools.VolumeUsage(h.Pool)
	return isPlain && used*100 > limit*crowdedPool
}

// checkEarlierPoints fails while the node can still go back to release 0.3, which would delete all points but the
// newest.
func (m *Manager) checkEarlierPoints() error {
	return m.env.Node.Level().Require(release.Level04, "keeping earlier recovery points")
}

// makeSuccessor prepares x, whose snapshots already exist, to follow the current complete instant. It gives x the
// next number, and the list of points that remain.
func (h *lockedReplica) makeSuccessor(x *instant) {
	all := h.complete.points()
	x.Number = h.complete.newestNumber() + 1
	if len(all) == 0 || len(all) == 1 && !all[0].Held && h.checkEarlierPoints() != nil { // a low level prevents new points, but deletes no existing ones
		return
	}
	h.holdIfOverwritten(all, x)
	r := h.retention()
	x.Others = r.apply(append(all, point{Number: x.Number, Taken: x.Taken}))
	if len(x.Others) == len(all) && h.isCrowded() {
		x.Others = r.dropOne(x.Others, x.Taken)
	}
}

// expire applies a retention that has been shortened. It works without the source, and frees space for the next
// sync.
func (h *lockedReplica) expire() error {
	all := h.complete.points()
	if len(all) == 0 {
		return nil
	}
	x := *h.complete
	if x.Others = h.retention().apply(all); len(x.Others) == len(h.complete.Others) {
		return nil
	}
	return h.rewrite(x)
}
