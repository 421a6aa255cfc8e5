package member

import (
	"context"
	"errors"

	"ringo/cluster/core/state"
)

// Rename replaces a stopped HA VM by one with another name and definition. The new one is defined
// first, so that a failure in between loses nothing.
func (m *Member) Rename(ctx context.Context, old state.VM, to string, definition []byte) error {
	v := old
	v.Name, v.Definition, v.Version, v.NVRAM = to, string(definition), 0, state.NVRAM{Content: old.NVRAM.Content}
	if err := m.define(ctx, v, 0, old.Name); err != nil {
		return err
	}
	err := m.Delete(ctx, old.Name, old.Version)
	if errors.Is(err, state.ErrStale) || errors.Is(err, state.ErrInUse) { // the old one certainly stays
		return errors.Join(err, m.Delete(ctx, to, 1))
	}
	return err
}
