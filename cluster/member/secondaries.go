package member

import (
	"context"

	"ringo/cluster/core/state"
)

// AddSecondary has a node keep a secondary of a VM, if that is still in the epoch of v. The primary then seeds it.
func (m *Member) AddSecondary(ctx context.Context, v *state.VM, node string) error {
	return m.changeSecondary(ctx, v, state.SecondaryChange{Op: state.AddSecondary, Node: node})
}

// DropSecondary ends a secondary. why is its failure; empty if it is merely not needed.
func (m *Member) DropSecondary(ctx context.Context, v *state.VM, id uint64, why string) error {
	return m.changeSecondary(ctx, v, state.SecondaryChange{Op: state.DropSecondary, ID: id, Why: why})
}

func (m *Member) changeSecondary(ctx context.Context, v *state.VM, c state.SecondaryChange) error {
	c.VM, c.Epoch = v.Name, v.Epoch
	return m.propose(ctx, state.Change{Secondary: &c})
}
