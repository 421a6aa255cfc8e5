package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/node/ups"
)

// The time from the beginning of a shutdown to the power-off.
const (
	defaultWithin = 5 * time.Minute
	minWithin     = 30 * time.Second
	maxWithin     = 2 * time.Hour
	// closeTime is the part of it in which guests are powered off and storage is closed.
	closeTime = 10 * time.Second
)

// Shutdown powers a whole cluster or a single node off in order, on request or when its UPS runs low.
type Shutdown struct {
	Node        *node.Node
	Cluster     *peers.Cluster
	Log         *log.Source
	UPS         *ups.Monitor
	Overview    *overview.Collector
	Maintenance *Manager

	alone      atomic.Pointer[state.Shutdown] // of this node, without a cluster
	batteryEnd chan time.Time                 // by when a shutdown that is under way has to end instead
}

// Begin starts the shutdown of all nodes that answer, or of a node without a cluster. It cannot be canceled.
func (s *Shutdown) Begin(ctx context.Context, u users.User, b v1.Shutdown) (v1.ShutdownPlan, error) {
	within := time.Duration(min(max(b.Within, -1), 1<<30)) * time.Second
	if b.Within == 0 {
		within = defaultWithin
	}
	if within < minWithin || within > maxWithin {
		return v1.ShutdownPlan{}, errcode.Invalid.New(fmt.Sprintf("within: found %d seconds, expected %v to %v", b.Within, minWithin, maxWithin), "")
	}
	return s.begin(ctx, state.Shutdown{Reason: "asked for by " + u.Name, Within: within})
}

func (s *Shutdown) begin(ctx context.Context, plan state.Shutdown) (done v1.ShutdownPlan, err error) {
	done.Within = int(plan.Within / time.Second)
	if !s.Cluster.Joined() {
		s.alone.CompareAndSwap(nil, &plan)
		done.Nodes = []string{s.Cluster.Self}
		return done, nil
	}
	if !s.Cluster.Leased() {
		return done, errcode.Conflict.Suggest("this node is cut off, or the cluster has no quorum", remedy.PowerOffEachNode)
	}
	s.Overview.Invalidate()
	c, err := s.Overview.Get(ctx, s.Cluster.SystemUser())
	if err != nil {
		return done, err
	}
	for _, m := range c.Members {
		switch {
		case m.Witness:
		case m.Problem != "" && !s.heard(m.Name):
			done.Unreached = append(done.Unreached, m.Name)
		default:
			done.Nodes = append(done.Nodes, m.Name)
		}
	}
	return done, s.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.BeginShutdown(ctx, plan, done.Nodes) })
}

// heard reports whether a node answers heartbeats. A power cut may have taken the management network only.
func (s *Shutdown) heard(node string) bool {
	return slices.ContainsFunc(s.Cluster.Member.Links(), func(l member.Link) bool { return l.Peer == node && l.State.String() == v1.LinkUp })
}

// batteryLow begins a shutdown: of this node alone if the cluster cannot decide on one.
func (s *Shutdown) batteryLow(ctx context.Context, u bundle.UPS, r ups.Reading) {
	plan := state.Shutdown{Reason: fmt.Sprintf("the UPS %s of %s is %v", u.Name, s.Cluster.Self, r), Within: 2 * time.Minute, UPS: true}
	if r.Runtime >= 0 {
		plan.Within = min(max(r.Runtime/2, minWithin), defaultWithin)
	}
	if current, _ := s.current(); current != nil {
		if !current.UPS {
			select {
			case s.batteryEnd <- time.Now().Add(plan.Within):
			default:
			}
		}
		return
	}
	if u.Scope == bundle.UPSNode {
		s.Log.Logf(log.LevelWarn, "the node migrates its HA VMs away: %s", plan.Reason)
		plan.Within /= 2
		draining, cancel := context.WithTimeout(ctx, plan.Within)
		s.Maintenance.evacuate(draining, s.Cluster.SystemUser(), unwatched{})
		cancel()
	} else if _, err := s.begin(ctx, plan); err == nil || errors.Is(err, member.ErrShuttingDown) {
		return
	} else {
		s.Log.Logf(log.LevelError, "the cluster cannot shut down, so this node does that alone: %s", fault.Summary(err))
	}
	s.alone.CompareAndSwap(nil, &plan)
}

// current returns the shutdown that this node has to follow, or nil, and whether it is the cluster's.
func (s *Shutdown) current() (plan *state.Shutdown, together bool) {
	if s.Cluster.Member != nil {
		if plan, stops := s.Cluster.Member.Shutdown(); stops {
			return plan, true
		}
	}
	return s.alone.Load(), false
}

// Problems returns the problems of the UPS, and reports a shutdown in progress.
func (s *Shutdown) Problems() []health.Problem {
	all := s.UPS.Problems()
	if plan, together := s.current(); together {
		return append(all, health.Warningf(health.Shutdown, "cluster", "the node is shutting down: %s", plan.Reason).OfCluster())
	} else if plan != nil {
		return append(all, health.Warningf(health.Shutdown, "", "the node is shutting down: %s", plan.Reason))
	}
	if s.Cluster.Member != nil {
		if plan, _ := s.Cluster.Member.Shutdown(); plan != nil {
			all = append(all, health.Warningf(health.Shutdown, "cluster", "the cluster was shut down, and starts its VMs when all nodes are back, or two minutes after it has quorum").OfCluster())
		}
	}
	return all
}

// Run polls the UPS and carries out a shutdown, until ctx ends.
func (s *Shutdown) Run(ctx context.Context) { panics.WithGroup(ctx, s.run) }

func (s *Shutdown) run(ctx context.Context, following *panics.Group) {
	s.batteryEnd = make(chan time.Time, 1)
	following.Go(func() { s.follow(ctx) })
	s.UPS.Run(ctx, func(u bundle.UPS, r ups.Reading) { s.batteryLow(ctx, u, r) })
}

// follow waits for a shutdown, and carries out this node's part.
func (s *Shutdown) follow(ctx context.Context) {
	for wait.Sleep(ctx, replyDelay) {
		if plan, together := s.current(); plan != nil {
			s.Log.Logf(log.LevelWarn, "the node shuts down within %v: %s", plan.Within, plan.Reason)
			s.Maintenance.Rollout.Cancel()
			x := &stopping{Shutdown: s, plan: plan, together: together, off: time.Now().Add(plan.Within - replyDelay)}
			s.stopGuests(ctx, x)
			// On mains the power will not drop, so nothing would turn the machine on.
			asking, cancel := context.WithDeadline(ctx, x.off.Add(-closeTime/4))
			restart := plan.UPS && s.UPS.OnMains(asking)
			cancel()
			if wait.Sleep(ctx, replyDelay) {
				s.Log.Logf(log.LevelError, "%v", s.Node.EndBy(ctx, x.off, restart))
			}
			return
		}
	}
}

// stopGuests runs the stages, and begins them anew with less time if the battery runs low meanwhile.
func (s *Shutdown) stopGuests(ctx context.Context, x *stopping) {
	first, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{})
	var stages panics.Group
	stages.Go(func() {
		defer close(done)
		x.run(first)
	})
	defer stages.Wait()
	select {
	case <-done:
	case end := <-s.batteryEnd:
		if !end.Before(x.off) {
			return
		}
		cancel()
		<-done
		s.Log.Logf(log.LevelWarn, "the battery of the UPS is low, so the node shuts down within %v", time.Until(end).Round(time.Second))
		x.off = end
		x.run(ctx)
	}
}
