package place

import (
	"slices"
	"time"
)

const (
	// Interval is the time between the rounds of automatic balancing.
	Interval = 5 * time.Minute
	// Memory is how long automatic balancing remembers a move.
	Memory = 7 * 24 * time.Hour
	// firstRest is how long a VM stays after a move. It doubles with each further move that is remembered.
	firstRest = time.Hour
)

// Departure is a move by automatic balancing.
type Departure struct {
	From string    `json:"from"`
	Time time.Time `json:"time"`
}

// History has the departures of one VM, the oldest first.
type History []Departure

// Recent leaves out what is forgotten. A time far ahead stems from a wrong clock.
func (h History) Recent(now time.Time) History {
	return slices.DeleteFunc(slices.Clone(h), func(d Departure) bool { return now.Sub(d.Time).Abs() >= Memory })
}

// Restrain leaves out the VMs that rest after a move or are not settled. It also leaves out the VMs of their affinity
// group on the same node, which would leave them behind. It keeps the other VMs from the nodes that they have left.
func Restrain(vms []*VM, historyOf func(vm string) History, settled func(vm string) bool, now time.Time) []*VM {
	type unit struct{ group, node, alone string }
	unitOf := func(v *VM) unit {
		if v.Affinity == "" {
			return unit{alone: v.Name}
		}
		return unit{group: v.Affinity, node: v.Last}
	}
	stays := map[unit]bool{}
	for _, v := range vms {
		h := historyOf(v.Name).Recent(now)
		v.Avoid = nil
		for _, d := range h {
			v.Avoid = append(v.Avoid, d.From)
		}
		if !settled(v.Name) || len(h) > 0 && now.Sub(h[len(h)-1].Time) < firstRest<<min(len(h)-1, 8) {
			stays[unitOf(v)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(vms), func(v *VM) bool { return stays[unitOf(v)] })
}

// Confirmed returns the moves of a proposal up to the first whose source was none in the proposal before.
// So a short peak moves nothing. It ends earlier rather than between the moves of one group.
func Confirmed(moves, before []Move, groupOf func(vm string) string) []Move {
	sources, last := map[string]bool{}, map[string]int{}
	for _, m := range before {
		sources[m.From] = true
	}
	for i, m := range moves {
		last[groupOf(m.VM)] = i
	}
	whole, reach := 0, 0 // reach is the last move of the groups that have begun
	for i, m := range moves {
		if !sources[m.From] {
			break
		}
		if group := groupOf(m.VM); group != "" {
			reach = max(reach, last[group])
		}
		if reach <= i {
			whole = i + 1
		}
	}
	return moves[:whole]
}
