package member

import (
	"context"
	"errors"
	"strings"
	"time"

	"ringo/api/errcode/remedy"
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/config/levels"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node/health"
)

// SuspendHA suspends HA for the time d: HA VMs run without quorum, and do not fail over. 0 ends a suspension.
func (m *Member) SuspendHA(ctx context.Context, d time.Duration) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	need := levels.Need{Level: release.Level04, What: "the suspension of HA"}
	if err := s.require(need, "cannot suspend HA"); err != nil {
		return err
	}
	for {
		serial, _ := agent.Read(s.agent, func(v agent.View) uint64 { return v.Suspension.Serial })
		change := &state.Suspend{For: d, Serial: serial}
		if err := m.propose(ctx, state.Change{Suspend: change}); err == nil {
			return s.awaitEffect(ctx, d)
		} else if !errors.Is(err, state.ErrStale) {
			return err
		}
	}
}

// awaitEffect waits until the other nodes have followed the begin or the end of a suspension, for one lease time at most.
//
// Nodes confirm only the end. But a lease that is granted after the commit can be used only by a node that has applied
// it. So after one lease time, each node that still runs its VMs knows of the suspension.
func (s *session) awaitEffect(ctx context.Context, d time.Duration) error {
	if d > 0 {
		wait.Sleep(ctx, core.DefaultLease)
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, core.DefaultLease)
	defer cancel()
	_ = s.agent.Await(ctx, func(v agent.View) bool { return len(v.Suspension.Awaited) == 0 }) // the alert names the others
	return nil
}

// SuspensionEnd returns when a view's active suspension of HA ends.
func SuspensionEnd(v agent.View) time.Time {
	left := v.Suspension.Left
	if left == 0 {
		left = v.Suspension.Wait
	}
	return time.Now().Add(left - v.SuspensionAge).Round(time.Second)
}

// describeSuspension describes the suspension of HA. The text is empty if there is none.
func describeSuspension(v agent.View) health.Problem {
	switch s := v.Suspension; {
	case v.SuspensionAge >= s.Wait:
		return health.Problem{}
	case s.Left > 0:
		return health.Warningf(health.HASuspended, "cluster", "HA is suspended: its VMs run without quorum, and do not fail over").Suggest(remedy.ResumeHA)
	default:
		return health.Warningf(health.HASuspended, "cluster", "HA is still suspended for the VMs of %s, until their nodes answer or the suspension expires", strings.Join(s.Awaited, ", "))
	}
}

// observeSuspension keeps a result of describeSuspension for Problems, and logs its changes.
func (s *session) observeSuspension(now health.Problem, mayRun bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	log := s.m.c.Node.Log
	switch now.Text {
	case s.suspension.Text:
	case "":
		log.Infof("cluster %s: the suspension of HA has ended", s.bootstrap.Name)
	default:
		log.Warnf("cluster %s: %s", s.bootstrap.Name, now.Text)
	}
	s.suspension, s.mayRun = now, mayRun
}
