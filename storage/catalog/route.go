package catalog

import (
	"fmt"
	"slices"
)

// Route is a node's numbered right to write to one LUN. It is current, then retired, and then closed:
// no write that was sent by it lands any more, and the state forgets it.
type Route struct {
	Node   string `json:"node"`
	Number uint32 `json:"number"`
	// Via is the peer that forwards its requests, under the peer's own key. A direct route has none.
	Via   string `json:"via,omitempty"`
	Since uint64 `json:"since"`
	Until uint64 `json:"until,omitempty"` // when it was retired
}

// Same reports whether two values are states of one route.
func (r Route) Same(o Route) bool { return r.Node == o.Node && r.Number == o.Number }

// NewRoute gives the proposer a route, and retires its last one.
type NewRoute struct {
	LUN    ID     `json:"lun"`
	Number uint32 `json:"number"`
	Via    string `json:"via,omitempty"`
	// Drained closes the proposer's routes from this number on: it has had an answer to every write
	// that it sent by them.
	Drained uint32 `json:"drained"`
}

// RouteList names routes to a LUN by node and number.
type RouteList struct {
	LUN    ID      `json:"lun"`
	Routes []Route `json:"routes"`
}

func (s *State) route(from string, n *NewRoute) error {
	l := s.LUNs[n.LUN]
	switch {
	case l == nil:
		return fmt.Errorf("the disk or LUN: %w", ErrNotFound)
	case n.Number <= l.Last[from]:
		return fmt.Errorf("%w: node %s has had route %d to %s", ErrStale, from, l.Last[from], l)
	case n.Via == from || n.Via == "" && l.Node != "" && l.Node != from:
		return fmt.Errorf("%w: node %s has no such route to %s", ErrInvalid, from, l)
	}
	s.retire(n.LUN, from)
	l = s.editLUN(n.LUN)
	l.Last = with(l.Last, from, n.Number)
	l.close(func(r Route) bool { return r.Node == from && r.Number >= n.Drained })
	l.Routes = with(l.Routes, from, Route{Node: from, Number: n.Number, Via: n.Via, Since: s.Clock})
	return nil
}

// retire retires the current route of a node. That is always safe: a node that lives takes another.
func (s *State) retire(id ID, node string) {
	if s.LUNs[id] == nil {
		return
	}
	r, ok := s.LUNs[id].Routes[node]
	if !ok {
		return
	}
	l := s.editLUN(id)
	r.Until = s.Clock
	l.Routes, l.Retired = without(l.Routes, node), append(slices.Clip(l.Retired), r)
	l.close(func(Route) bool { return false })
}

func (s *State) retireListed(list *RouteList) error {
	for _, r := range list.Routes {
		if l := s.LUNs[list.LUN]; l != nil && l.Routes[r.Node].Same(r) {
			s.retire(l.ID, r.Node)
		}
	}
	return nil
}

// closed closes retired routes. Anybody may have preempted the key of a direct one. Only its peer
// can say that a redirected one is drained, and not while a key is still valid under which it may
// have forwarded writes and lost track of them.
func (s *State) closed(from string, list *RouteList) error {
	if s.LUNs[list.LUN] == nil {
		return fmt.Errorf("the disk or LUN: %w", ErrNotFound)
	}
	l := s.editLUN(list.LUN)
	unsettled := slices.ContainsFunc(l.Retired, func(r Route) bool { return r.Node == from && r.Via == "" })
	l.close(func(r Route) bool {
		return slices.ContainsFunc(list.Routes, r.Same) && (r.Via == "" || r.Via == from && !unsettled)
	})
	return nil
}

// close forgets retired routes, and then the redirected ones whose peers have no key left under
// which they may have forwarded a write. A peer's later routes do not count: it knew by then.
func (l *LUN) close(which func(Route) bool) {
	left := slices.DeleteFunc(slices.Clone(l.Retired), which)
	l.Retired = slices.DeleteFunc(slices.Clone(left), func(r Route) bool {
		carried := func(p Route) bool { return p.Node == r.Via && p.Via == "" && p.Since < r.Until }
		return r.Via != "" && !carried(l.Routes[r.Via]) && !slices.ContainsFunc(left, carried)
	})
}

// Open reports whether a route is current or retired, so that its writes may land.
func (l *LUN) Open(r Route) bool {
	return l.Routes[r.Node].Same(r) || slices.ContainsFunc(l.Retired, r.Same)
}

// Fenced reports whether no write of an earlier owner of a leg can land on it any more.
func (s *State) Fenced(g *Leg) bool {
	for _, id := range g.LUNs() {
		if l := s.LUNs[id]; l != nil && slices.ContainsFunc(l.Retired, func(r Route) bool { return r.Until <= g.Fence }) {
			return false
		}
	}
	return true
}

// fenceLeg retires the routes by which a node may have written to a leg. Its next user waits until
// they are closed.
func (s *State) fenceLeg(g *Leg, node string) {
	g.Fence = s.Clock
	for _, id := range g.LUNs() {
		s.retire(id, node)
	}
}
