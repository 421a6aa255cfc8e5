package sim

import (
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// The time limits that a cluster must meet.
const (
	detectionLimit = 3 * time.Second
	failoverLimit  = 6 * time.Second
	// leaderLimit is what a new leader may take: it waits for one lease, and then assigns the VMs.
	leaderLimit = 4 * time.Second
	// healLimit is the time after any faults by which a cluster must tolerate the next node
	// failure.
	healLimit = 15 * time.Second
)

// Result is what a run has shown.
type Result struct {
	History   []Operation
	Detection time.Duration  // from the loss of a node until it was suspected
	Failover  time.Duration  // until all its VMs ran again
	Recovery  time.Duration  // from the end of the faults until all VMs ran
	Seen      map[string]int // counts of events
}

// Lose crashes a node of a cluster without faults, and waits for the failover. It returns the time
// since the crash, and since the node's lease expired.
func Lose(seed uint64, o Options, name string) (all, placed time.Duration, err error) {
	s := New(seed, o)
	if !s.run(10*time.Second, s.allRun) {
		return 0, 0, fmt.Errorf("VM %s does not run", s.notRunning())
	}
	s.run(2*time.Second, nil)
	from, lost := s.now, time.Duration(0)
	s.noticed = func(n core.Notice) {
		if n.Kind == core.Lost && n.Node == name {
			lost = s.now
		}
	}
	s.find(name).crash()
	if !s.run(failoverLimit, s.allRun) && s.failed == nil {
		s.fail("VM %s does not run", s.notRunning())
	}
	return s.now - from, s.now - lost, s.failed
}

// Run injects faults, and then crashes a node of the recovered cluster.
func Run(seed uint64, o Options) (r Result, err error) {
	s := New(seed, o)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("after %v: panic: %v\n%s", s.now, p, debug.Stack())
		}
	}()
	s.run(time.Duration(s.rand.IntN(int(6*time.Second))), nil)
	s.faults(s.between(3*time.Second, 12*time.Second))
	if s.Suspend {
		s.faults(2 * maxSuspension)
		s.run(healLimit+maxSuspension, nil)
	}
	from, limit := s.now, failoverLimit
	if s.Twin {
		limit = healLimit // the node that has the name now must wait for the other one's lease
	}
	// After faults an election can take several rounds, as when only a witness has the whole log and
	// first has to learn the term.
	elected := s.run(limit, func() bool { return s.leader() != nil || s.allRun() })
	if !elected || !s.run(max(from+limit-s.now, leaderLimit), s.allRun) {
		s.fail("not all VMs run %v after the faults were over: %s", s.now-from, s.notRunning())
	}
	r.Recovery = s.now - from
	if n := s.find(s.nodes[len(s.nodes)-1].name); s.Twin && !s.run(healLimit, n.core.Leased) {
		s.fail("the machine that has the address of %s gets no lease", n.name)
	}
	if s.failed == nil && !s.Twin && s.chance(0.3) {
		s.failOneNode(&r)
	}
	s.run(failoverLimit, func() bool {
		l := s.leader()
		return l != nil && l.core.Applied() >= s.check.last
	})
	s.check.end()
	r.History, r.Seen = s.check.History, s.seen
	return r, s.failed
}

// failOneNode crashes one node for good, and times the failover.
func (s *Sim) failOneNode(r *Result) {
	for calm := false; !calm; calm = s.healthy() {
		if !s.run(healLimit, s.healthy) {
			s.fail("the cluster does not stand the next loss %v after the faults were over", healLimit)
			return
		}
		s.run(2*time.Second, nil) // until no member is still suspected
	}
	l := s.leader()
	n := s.nodes[s.rand.IntN(len(l.core.State().Members))]
	from := s.now
	s.noticed = func(o core.Notice) {
		if o.Node == n.name && o.Kind == core.Suspect && r.Detection == 0 {
			r.Detection = s.now - from
		}
	}
	n.crash()
	if !s.run(failoverLimit, func() bool { return s.allRun() && r.Detection > 0 }) {
		s.fail("%v after the loss of %s VMs still do not run, or nobody has noticed it: %s", failoverLimit, n.name, s.notRunning())
	}
	r.Failover = s.now - from
	if r.Detection > detectionLimit {
		s.fail("the loss of %s was noticed after %v", n.name, r.Detection)
	}
}

// newest is the state that the most advanced node has.
func (s *Sim) newest() *state.State {
	var best *node
	for _, n := range s.nodes {
		if n.up && n.core.State() != nil && (best == nil || n.core.Applied() > best.core.Applied()) {
			best = n
		}
	}
	if best == nil {
		return nil
	}
	return best.core.State()
}

func (s *Sim) allRun() bool { return s.notRunning() == "" }

// notRunning names a VM that should run and does not.
func (s *Sim) notRunning() string {
	now := s.newest()
	if now == nil {
		return "no node knows the cluster"
	}
	for i := range s.VMs {
		name := s.check.name(i)
		v := now.VMs[name]
		if v == nil || !v.On {
			continue
		}
		n := s.find(v.Owner)
		if n == nil || n.guests[name] == nil || !n.running(n.guests[name]) {
			return name
		}
	}
	return ""
}

// find returns the node that has the address of a name; nil if there is none.
func (s *Sim) find(name string) *node {
	if last := s.nodes[len(s.nodes)-1]; s.Twin && s.net.second && last.name == name {
		return last
	}
	i := slices.IndexFunc(s.nodes, func(n *node) bool { return n.name == name })
	if i < 0 {
		return nil
	}
	return s.nodes[i]
}

// healthy reports whether the cluster tolerates the loss of any node.
func (s *Sim) healthy() bool {
	l := s.leader()
	if l == nil || !s.allRun() {
		return false
	}
	if slices.ContainsFunc(s.nodes, func(n *node) bool {
		return !n.up || n.core.Leader() != l.name && l.core.State().Members[n.name] != nil
	}) {
		return false
	}
	voters, joint := l.core.Voters()
	for _, id := range voters {
		if !slices.ContainsFunc(s.nodes, func(n *node) bool { return n.up && n.core.ID() == id }) {
			return false
		}
	}
	if s.Pair && len(l.core.State().Members) == 2 {
		return !joint && len(voters) == 2 && len(s.record.May) == 2
	}
	return !joint && len(voters) >= 3
}
