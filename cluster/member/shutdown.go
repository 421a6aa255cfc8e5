package member

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"ringo/cluster/core/state"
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
		if last := st.Policy.Shutdown; last != nil { // its nodes are still awaited afterwards
			for name, n := range last.Nodes {
				next.Nodes[name] = state.Stopping{Boot: n.Boot, Stages: math.MaxInt32}
			}
		}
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

// AwaitsNodes implements vm.Cluster.
func (s *session) AwaitsNodes() (yes bool) {
	s.host.view(func(st *state.State) { yes = st.Policy.Shutdown != nil })
	return yes
}
