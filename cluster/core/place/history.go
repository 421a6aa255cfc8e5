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

// Restrain leaves out the VMs that rest after a move, and keeps the others from the nodes that they have left.
func Restrain(vms []*VM, historyOf func(vm string) History, now time.Time) []*VM {
	return slices.DeleteFunc(slices.Clone(vms), func(v *VM) bool {
		h := historyOf(v.Name).Recent(now)
		v.Avoid = nil
		for _, d := range h {
			v.Avoid = append(v.Avoid, d.From)
		}
		return len(h) > 0 && now.Sub(h[len(h)-1].Time) < firstRest<<min(len(h)-1, 8)
	})
}

// Confirmed returns the moves of a proposal up to the first whose source was none in the proposal before.
// So a short peak moves nothing.
func Confirmed(moves, before []Move) []Move {
	for i, m := range moves {
		if !slices.ContainsFunc(before, func(b Move) bool { return b.From == m.From }) {
			return moves[:i]
		}
	}
	return moves
}
