package replica

import (
	"slices"
	"time"

	"ringo/api/v1"
	"ringo/internal/release"
)

// crowdedPool is the number of volumes and snapshots from which a local pool gets no more recovery points. The
// rest of its 1,024 is for syncs, promotions and VMs.
const crowdedPool = 850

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

// apply returns the points that stay beside the newest one, which is the last of all. An hour or a day (UTC) is
// represented by its first point, so no number of syncs displaces that. Only periods with a point count, so
// nothing expires while the source is away, or because the clock jumps.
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

// dropOne removes a point that is not held: the oldest if it is beyond the daily ones, and otherwise the newest.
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
func (h *held) isCrowded() bool { return !h.hasSlabs(h.Pool) && len(h.home.Volumes()) >= crowdedPool }

// checkEarlierPoints fails while the node can go back to release 0.3, which deletes all points but the newest.
func (m *Manager) checkEarlierPoints() error {
	return m.env.Node.Level().Require(release.Level04, "keeping earlier recovery points")
}

// succeed makes an instant whose snapshots exist the successor of the complete one: it gets the next number, and
// the points that stay.
func (h *held) succeed(x *instant) {
	all := h.complete.points()
	x.Number = h.complete.newestNumber() + 1
	if len(all) == 0 || len(all) == 1 && !all[0].Held && h.checkEarlierPoints() != nil { // a level deletes none that exist
		return
	}
	h.holdIfOverwritten(all, x)
	r := h.retention()
	x.Others = r.apply(append(all, point{Number: x.Number, Taken: x.Taken}))
	if len(x.Others) == len(all) && h.isCrowded() {
		x.Others = r.dropOne(x.Others, x.Taken)
	}
}

// expire applies a retention that was shortened. It needs no source, and frees space for the next sync.
func (h *held) expire() error {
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
