package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
)

const (
	// returnTime is how long a cluster with quorum waits for the other nodes after a shutdown. VMs that started
	// without them would make the mirror legs on their disks stale.
	returnTime = 2 * time.Minute
	// settleTime lets the last node open its LUNs.
	settleTime = 5 * time.Second
)

// ErrShuttingDown refuses what cannot be done between a shutdown of the cluster and the return of its nodes.
var ErrShuttingDown = fmt.Errorf("%w: the cluster is shutting down, or waits for its nodes to return", state.ErrInUse)

// BeginShutdown has some nodes shut down. It fills in the Priorities and Nodes.
func (m *Member) BeginShutdown(ctx context.Context, plan state.Shutdown, nodes []string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := s.require(state.FeatureShutdown, "cannot shut down with the cluster"); err != nil {
		return err
	}
	return s.changeShutdown(ctx, func(st *state.State) (*state.Shutdown, error) {
		// One that only waits for nodes to return is replaced.
		if st.Policy.Shutdown.Stops(m.Self(), s.agent.Boot()) {
			return nil, ErrShuttingDown
		}
		next := plan
		next.Nodes = map[string]state.Stopping{}
		for _, name := range nodes {
			if x := st.Members[name]; x != nil {
				next.Nodes[name] = state.Stopping{Boot: x.Boot}
			}
		}
		for _, v := range st.VMs {
			if v.On && !slices.Contains(next.Priorities, v.Priority) {
				next.Priorities = append(next.Priorities, v.Priority)
			}
		}
		slices.Sort(next.Priorities)
		return &next, nil
	})
}

// Shutdown returns the cluster's shutdown, or nil, and whether this node has yet to follow it.
func (m *Member) Shutdown() (plan *state.Shutdown, stops bool) {
	s := m.session()
	if s == nil {
		return nil, false
	}
	s.host.view(func(st *state.State) { plan = st.Policy.Shutdown })
	return plan, plan.Stops(m.Self(), s.agent.Boot())
}

// ReportStages publishes this node's progress in the shutdown.
func (m *Member) ReportStages(ctx context.Context, stages int) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	return s.changeShutdown(ctx, func(st *state.State) (*state.Shutdown, error) {
		if !st.Policy.Shutdown.Stops(m.Self(), s.agent.Boot()) {
			return nil, state.ErrNotFound
		}
		return st.Policy.Shutdown.WithStages(m.Self(), stages), nil
	})
}

// changeShutdown proposes until no other change of the policy comes between.
func (s *session) changeShutdown(ctx context.Context, change func(*state.State) (*state.Shutdown, error)) error {
	for {
		var p state.Policy
		err := ErrNoAnswer
		s.host.view(func(st *state.State) {
			p = st.Policy
			p.Shutdown, err = change(st)
		})
		if err == nil {
			err = s.agent.Propose(ctx, state.Change{Policy: &p})
		}
		if !errors.Is(err, state.ErrStale) {
			return err
		}
	}
}

// returnWatch tells the leader when a shutdown is over.
type returnWatch struct {
	lastOn, lastMissing time.Time // when a node had not powered off yet; when one was not back
}

// over is asked regularly on every member.
func (w *returnWatch) over(v agent.View, self string, now time.Time) bool {
	plan := v.Policy.Shutdown
	if plan == nil || v.Leader != self || w.lastOn.IsZero() {
		w.lastOn, w.lastMissing = now, now
		return false
	}
	for name := range plan.Nodes {
		switch m, lost := v.Members[name], slices.Contains(v.Lost, name); {
		case m == nil:
		case lost:
			w.lastMissing = now
		case plan.Stops(name, m.Boot):
			w.lastOn, w.lastMissing = now, now
		}
	}
	return now.Sub(w.lastMissing) >= settleTime || now.Sub(w.lastOn) >= returnTime
}

// endShutdown lets the VMs start again, if the time has come.
func (s *session) endShutdown(ctx context.Context, w *returnWatch) {
	var p *state.Policy
	_ = s.agent.View(func(v agent.View) {
		if v.State != nil && w.over(v, s.m.Self(), time.Now()) {
			p = new(v.Policy)
		}
	})
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if p.Shutdown = nil; s.agent.Propose(ctx, state.Change{Policy: p}) == nil { // else at the next call
		s.m.c.Node.Log.Infof("cluster %s: is back after its shutdown, and starts the VMs that were on", s.name())
	}
}
