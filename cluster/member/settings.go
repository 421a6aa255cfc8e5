package member

import (
	"context"
	"fmt"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/config/levels"
)

// Settings returns the cluster's networks, SANs and pools as text; empty if it has never had any.
func (m *Member) Settings() (text string, err error) {
	err = m.View(func(v agent.View) {
		if v.State != nil {
			text = v.Policy.Settings
		}
	})
	return text, err
}

// SetSettings replaces that text, if it is still last.
func (m *Member) SetSettings(ctx context.Context, last, next string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := s.require(state.FeatureSettings, "cannot take networks, SANs and pools from the cluster"); err != nil {
		return err
	}
	if err := s.requireNeed(levels.Added([]byte(last), []byte(next))); err != nil {
		return err
	}
	var p state.Policy
	s.host.view(func(st *state.State) { p = st.Policy })
	if p.Settings != last {
		return fmt.Errorf("%w: the cluster's settings were changed meanwhile", state.ErrStale)
	}
	p.Settings = next
	return m.propose(ctx, state.Change{Policy: &p})
}
