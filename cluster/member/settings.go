package member

import (
	"context"
	"fmt"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/config/levels"
	"ringo/internal/release"
)

// Settings returns the cluster's networks, SANs and pools as text; empty if it has never had any.
func (m *Member) Settings() (string, error) {
	p, err := m.policy()
	return p.Settings, agent.IgnoreNoState(err)
}

// SetSettings replaces that text, if it is still last.
func (m *Member) SetSettings(ctx context.Context, last, next string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := s.require(since(release.Level02), "cannot take networks, SANs and pools from the cluster"); err != nil {
		return err
	}
	need := levels.Added([]byte(last), []byte(next))
	if err := s.require(need, "does not know "+need.What); err != nil {
		return err
	}
	p, _ := m.policy()
	if p.Settings != last {
		return fmt.Errorf("%w: the cluster's settings were changed meanwhile", state.ErrStale)
	}
	p.Settings = next
	return m.propose(ctx, state.Change{Policy: &p})
}
