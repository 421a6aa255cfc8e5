package storage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/node/health"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/route"
)

var errSilent = errors.New("it does not answer")

// lunProblems says what is wrong with a LUN or disk of a pool, and what to do next.
func lunProblems(m *clusterpool.Manager, s *catalog.State, l *catalog.LUN) (all []health.Problem) {
	name, r, e := s.NameOf(l), m.Route(l.ID), m.Evacuation(s, l)
	object, what := "disk "+name, fmt.Sprintf("the disk %s of pool %s", name, l.Pool)
	if l.Node == "" {
		object, what = "lun "+name, fmt.Sprintf("the LUN %s of pool %s", name, l.Pool)
	}
	add := func(p health.Problem, next nextStep, ofCluster bool) {
		p.Cluster = ofCluster
		if next.remark != "" {
			p.Text += "; " + next.remark
		}
		if next.remedy.Name != "" {
			p = p.Suggest(next.remedy.ForItem(l.Pool, name))
		}
		all = append(all, p)
	}
	switch {
	case e.Obstacle != "":
		add(health.Warningf(health.Evacuation, object, "the copies on %s cannot be replaced: %s", what, e.Obstacle), nextStep{}, true)
	case l.State == catalog.Failed && l.Successor == 0:
		add(health.Warningf(health.Evacuation, object, "%s is failed by hand", what), nextStep{remedy: remedy.ActivateOrReplaceDisk}, true)
	}
	switch {
	case r.Failed && l.Node == catalog.LocalNode:
		add(health.Criticalf(health.PoolUnreachable, object, "%s is unreachable: %v", what, cmp.Or(r.Why, errSilent)), stepForUnreachable(m, s, l), false)
	case r.Failed && l.Node != "":
		add(health.Criticalf(health.PoolUnreachable, object, "%s is unreachable", what), stepForUnreachable(m, s, l), true)
	case r.Failed:
		add(health.Criticalf(health.PoolUnreachable, object, "%s is unreachable, also through other nodes: %v", what, cmp.Or(r.Why, errSilent)), stepForUnreachable(m, s, l), false)
	case r.Ready && r.Via != "" && l.Node == "":
		add(health.Warningf(health.Redirected, object, "I/O to %s is redirected through node %s: %v", what, r.Via, r.Why), nextStep{}, false)
	case r.Ready && r.Via == "" && r.Latency.Slow && l.State != catalog.Failed: // through a peer, the network or others' load may be the cause
		p, next := slowProblem(object, what, r.Latency, stepForSlow(s, l, func(id catalog.ID) bool { return isQuick(m.Route(id)) }))
		add(p, next, true)
	}
	return all
}

// slowProblem returns the problem of a LUN that counts as slow. The step whileSlow does not apply once it is recovering.
func slowProblem(object, what string, l block.LatencyMonitor, whileSlow nextStep) (health.Problem, nextStep) {
	if hostdisk.IsRecovering(l) {
		return hostdisk.Recovering(object, what, l), nextStep{}
	}
	const format = "%s is slow, with a latency of %v, and delays all writes to it"
	return health.Warningf(health.DiskSlow, object, format, what, l.Mean.Round(time.Millisecond)), whileSlow
}

// nextStep says what to do about a LUN. Either part may be empty.
type nextStep struct {
	remark string // in words that suit every front end
	remedy errcode.Remedy
}

const (
	beingReplaced  = "it is being replaced"
	beingEvacuated = "it is being evacuated"
)

// stepForUnreachable returns the advice for an unreachable LUN.
func stepForUnreachable(m *clusterpool.Manager, s *catalog.State, l *catalog.LUN) nextStep {
	switch {
	case l.Successor != 0:
		return nextStep{remark: beingReplaced}
	case s.SlabsToMove(l.ID) == 0:
		return nextStep{"it holds no copies", remedy.RemoveDisk}
	case hasNamesake(m, s, l):
		return nextStep{remedy: remedy.ReplaceByNamesake}
	case l.State == catalog.Evacuating:
		return nextStep{remark: beingEvacuated}
	case l.State != catalog.Active:
		return nextStep{remedy: remedy.ReplaceDisk}
	}
	return stepForLost(l, canRebuildWithout(s, l))
}

// canRebuildWithout reports whether the other LUNs of a pool are in enough failure domains for its copies.
func canRebuildWithout(s *catalog.State, l *catalog.LUN) bool {
	domains := map[string]bool{}
	for _, o := range s.LUNsOf(l.Pool) {
		if o.ID != l.ID && o.State == catalog.Active {
			domains[o.Domain()] = true
		}
	}
	return len(domains) >= s.Pools[l.Pool].Copies
}

// stepForLost returns the advice for an unreachable LUN that is in use. If only its node or its array may be down, the
// advice is to bring that back first.
func stepForLost(l *catalog.LUN, canRebuild bool) nextStep {
	replace, otherwise := remedy.ReplaceDisk, remedy.OtherwiseReplace
	if canRebuild {
		replace, otherwise = remedy.ReplaceOrRebuild, remedy.OtherwiseReplaceOrRebuild
	}
	switch l.Node {
	case catalog.LocalNode:
		return nextStep{remedy: replace}
	case "":
		return nextStep{"if its array or its paths are down, bring them back", otherwise}
	}
	return nextStep{"if node " + l.Node + " is down, bring it back", otherwise}
}

// isQuick reports whether a LUN can stand in for a slow one. The latency matters for a LUN in another site, which
// never counts as slow, and for one that has only just become slow.
func isQuick(r route.Status) bool {
	return r.Ready && !r.Latency.Slow && r.Latency.Mean < hostdisk.QuickLatency
}

// stepForSlow returns the advice for a slow LUN. It suggests failing the LUN only if the pool can do without it.
func stepForSlow(s *catalog.State, l *catalog.LUN, quick func(catalog.ID) bool) nextStep {
	var underway string
	if l.Successor != 0 {
		underway = beingReplaced
	} else if l.State == catalog.Evacuating {
		underway = beingEvacuated
	}
	switch needed := !isDispensable(s, l, quick); {
	case needed && underway != "":
		return nextStep{remark: underway}
	case needed:
		return nextStep{remedy: remedy.CheckOrReplaceDisk}
	case underway != "":
		return nextStep{underway, remedy.FailDisk}
	}
	return nextStep{remedy: remedy.FailAndReplaceDisk}
}

// isDispensable reports whether the pool has another quick LUN, and each volume on l has a current copy that lies only
// on such LUNs.
func isDispensable(s *catalog.State, l *catalog.LUN, quick func(catalog.ID) bool) bool {
	var unfit []catalog.ID
	luns := s.LUNsOf(l.Pool)
	for _, o := range luns {
		if o.ID == l.ID || o.State == catalog.Failed || o.State == catalog.Lost || !quick(o.ID) {
			unfit = append(unfit, o.ID)
		}
	}
	isHere := func(g catalog.Leg) bool { return g.State != catalog.Removed && g.On(l.ID) }
	standsIn := func(g catalog.Leg) bool { return g.State == catalog.Current && !g.On(unfit...) }
	for _, v := range s.VolumesOf(l.Pool) {
		if !v.Deleting && slices.ContainsFunc(v.Legs, isHere) && !slices.ContainsFunc(v.Legs, standsIn) {
			return false
		}
	}
	return len(unfit) < len(luns)
}

// hasNamesake reports whether another disk, which works, has the same name as l.
func hasNamesake(m *clusterpool.Manager, s *catalog.State, l *catalog.LUN) bool {
	return slices.ContainsFunc(s.LUNsOf(l.Pool), func(o *catalog.LUN) bool { return o.ID != l.ID && o.String() == l.String() && m.Route(o.ID).Ready })
}
