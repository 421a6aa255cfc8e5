package member

import (
	"context"
	"fmt"
	"slices"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
)

// checkRules checks the placement rules of a VM that it did not have before.
func (s *session) checkRules(v, last *state.VM) error {
	if slices.Equal(v.Nodes, last.Nodes) && slices.Equal(v.Preferred, last.Preferred) && v.Affinity == last.Affinity {
		return nil
	}
	if err := s.require(since(release.Level03), "knows neither a VM's nodes nor affinity groups"); err != nil {
		return fmt.Errorf("VM %s: %w", v.Name, err)
	}
	refusal, _ := agent.Read(s.agent, func(view agent.View) (refusal error) {
		for _, name := range slices.Concat(v.Nodes, v.Preferred) {
			if m := view.Members[name]; (m == nil || m.Witness) && !slices.Contains(slices.Concat(last.Nodes, last.Preferred), name) {
				refusal = fmt.Errorf("%w: VM %s: nodes: the cluster has no node %.63q", state.ErrInvalid, v.Name, name)
			}
		}
		return refusal
	})
	return refusal
}

// SetBalance turns automatic balancing on or off.
func (m *Member) SetBalance(ctx context.Context, auto bool) error {
	if s := m.session(); s != nil && auto {
		if err := s.require(since(release.Level03), "cannot balance automatically"); err != nil {
			return err
		}
	}
	return m.changePolicy(ctx, func(p *state.Policy) { p.Balance = auto })
}
