package storage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/node/health"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

var errSilent = errors.New("it does not answer")

// lunProblems says what is wrong with a LUN or disk of a pool, and what to do next.
func lunProblems(m *clusterpool.Manager, s *catalog.State, l *catalog.LUN) (all []health.Problem) {
	name, r, e := s.NameOf(l), m.Route(l.ID), m.Evacuation(s, l)
	object, what := "disk "+name, fmt.Sprintf("the disk %s of pool %s", name, l.Pool)
	if l.Node == "" {
		object, what = "lun "+name, fmt.Sprintf("the LUN %s of pool %s", name, l.Pool)
	}
	command := func(verb string) string { return fmt.Sprintf("ringoctl pool %s %s %s", verb, l.Pool, name) }
	add := func(p health.Problem, ofCluster bool) {
		p.Cluster = ofCluster
		all = append(all, p)
	}
	next := "replace it with: " + command("replace") + " NEW"
	switch {
	case e.Obstacle != "":
		add(health.Warningf(health.Evacuation, object, "the copies on %s cannot be replaced: %s", what, e.Obstacle), true)
	case l.State == catalog.Failed && l.Successor == 0:
		add(health.Warningf(health.Evacuation, object, "%s is failed by hand; %s, or use it again with: %s", what, next, command("activate")), true)
	}
	switch {
	case l.Successor != 0:
		next = "it is being replaced"
	case r.Failed && s.SlabsToMove(l.ID) == 0:
		next = "it has no copies, so take it out with: " + command("remove")
	case r.Failed && hasNamesake(m, s, l):
		next = "if the new disk of that name takes its place: " + command("replace")
	case r.Failed && l.State == catalog.Active:
		next = lostRemedy(l, next)
	case l.State == catalog.Evacuating:
		next = "it is being evacuated"
	}
	switch {
	case r.Failed && l.Node == catalog.LocalNode:
		add(health.Criticalf(health.PoolUnreachable, object, "%s is unreachable: %v; %s", what, cmp.Or(r.Why, errSilent), next), false)
	case r.Failed && l.Node != "":
		add(health.Criticalf(health.PoolUnreachable, object, "%s is unreachable; %s", what, next), true)
	case r.Failed:
		add(health.Criticalf(health.PoolUnreachable, object, "%s is unreachable, also through other nodes: %v; %s", what, cmp.Or(r.Why, errSilent), next), false)
	case r.Ready && r.Via != "" && l.Node == "":
		add(health.Warningf(health.Redirected, object, "I/O to %s is redirected through node %s: %v", what, r.Via, r.Why), false)
	case r.Ready && r.Via == "" && r.Latency.Slow && l.State != catalog.Failed: // through a peer, the network or others' load may be the cause
		add(health.Warningf(health.DiskSlow, object, "%s is slow, with a latency of %v, and delays all writes to it; %s",
			what, r.Latency.Mean.Round(time.Millisecond), slowRemedy(s, l, command("fail"), next)), true)
	}
	return all
}

// lostRemedy returns the advice for an unreachable LUN. If only its node or its array may be down, the advice is to
// bring that back first.
func lostRemedy(l *catalog.LUN, replace string) string {
	next := replace + ", or rebuild its copies in free room now with: ringoctl pool rebuild " + l.Pool
	switch l.Node {
	case catalog.LocalNode:
		return next
	case "":
		return "if its array or its paths are down, bring them back; otherwise " + next
	}
	return "if node " + l.Node + " is down, bring it back; otherwise " + next
}

// slowRemedy returns the advice for a slow LUN. It does not suggest failing a pool's only LUN, which holds all its
// data.
func slowRemedy(s *catalog.State, l *catalog.LUN, fail, next string) string {
	if len(s.LUNsOf(l.Pool)) == 1 {
		return "check its load and its health, or " + next
	}
	return "take it out of use with: " + fail + "; " + next
}

// hasNamesake reports whether another disk, which works, has the same name as l.
func hasNamesake(m *clusterpool.Manager, s *catalog.State, l *catalog.LUN) bool {
	return slices.ContainsFunc(s.LUNsOf(l.Pool), func(o *catalog.LUN) bool { return o.ID != l.ID && o.String() == l.String() && m.Route(o.ID).Ready })
}
