package member

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
)

// ErrShuttingDown refuses what cannot be done between a shutdown of the cluster and the return of its nodes.
var ErrShuttingDown = fmt.Errorf("%w: the cluster is shutting down, or waits for its nodes to return", state.ErrInUse)

// BeginShutdown has some nodes shut down. It fills in the Priorities and Nodes.
func (m *Member) BeginShutdown(ctx context.Context, plan state.Shutdown, nodes []string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := s.require(since(release.Level03), "cannot shut down with the cluster"); err != nil {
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
	p, _ := m.policy()
	return p.Shutdown, p.Shutdown.Stops(m.Self(), s.agent.Boot())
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
		type outcome struct {
			policy  state.Policy
			refusal error
		}
		next, err := agent.Read(s.agent, func(v agent.View) outcome {
			o := outcome{policy: v.Policy}
			o.policy.Shutdown, o.refusal = change(v.State)
			return o
		})
		if err != nil {
			return ErrNoAnswer
		}
		err = next.refusal
		if err == nil {
			err = s.agent.Propose(ctx, state.Change{Policy: &next.policy})
		}
		if !errors.Is(err, state.ErrStale) {
			return err
		}
	}
}

// AwaitsNodes implements vm.Cluster.
func (s *session) AwaitsNodes() bool {
	yes, _ := agent.Read(s.agent, func(view agent.View) bool { return view.Policy.Shutdown != nil })
	return yes
}
