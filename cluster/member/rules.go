package member

import (
	"context"
	"fmt"
	"slices"

	"ringo/cluster/core/state"
)

// checkRules checks the placement rules of a VM that it did not have before.
func (s *session) checkRules(v, last *state.VM) (refusal error) {
	if slices.Equal(v.Nodes, last.Nodes) && slices.Equal(v.Preferred, last.Preferred) && v.Affinity == last.Affinity {
		return nil
	}
	if err := s.require(state.FeaturePlacement, "knows neither a VM's nodes nor affinity groups"); err != nil {
		return fmt.Errorf("VM %s: %w", v.Name, err)
	}
	s.host.view(func(st *state.State) {
		for _, name := range slices.Concat(v.Nodes, v.Preferred) {
			if m := st.Members[name]; (m == nil || m.Witness) && !slices.Contains(slices.Concat(last.Nodes, last.Preferred), name) {
				refusal = fmt.Errorf("%w: VM %s: nodes: the cluster has no node %.63q", state.ErrInvalid, v.Name, name)
			}
		}
	})
	return refusal
}

// SetBalance turns automatic balancing on or off.
func (m *Member) SetBalance(ctx context.Context, auto bool) error {
	if s := m.session(); s != nil && auto {
		if err := s.require(state.FeaturePlacement, "cannot balance automatically"); err != nil {
			return err
		}
	}
	return m.changePolicy(ctx, func(p *state.Policy) { p.Balance = auto })
}
