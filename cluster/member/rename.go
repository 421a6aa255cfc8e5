package member

import (
	"context"
	"errors"

	"ringo/cluster/core/state"
	"ringo/node/vm"
)

// Rename gives an HA VM another name, and a definition with that name. A VM with an ID is renamed by one entry, and may
// be on. That entry fails if the VM has changed, or has got another owner.
func (m *Member) Rename(ctx context.Context, old state.VM, to string, definition []byte) error {
	if old.FixedKey == "" {
		return m.replace(ctx, old, to, definition)
	}
	v := old
	v.Name = to
	v.Definition = string(definition)
	v.Identity = old.Identity.Renamed(old.Name, to)
	return m.define(ctx, v, state.Change{InEpoch: old.Epoch}, old.Name)
}

// replace renames a stopped VM without an ID, as release 0.4 does. The new VM is defined first, so that a failure in
// between loses nothing; the leader deletes one of the two then.
func (m *Member) replace(ctx context.Context, old state.VM, to string, definition []byte) error {
	v := old
	v.Name = to
	v.Definition = string(definition)
	v.Version = 0
	v.NVRAM = state.NVRAM{Content: old.NVRAM.Content, Volume: old.NVRAM.Volume}
	v.Replaces = state.Delete{VM: old.Name, Version: old.Version}
	if err := m.define(ctx, v, state.Change{}, old.Name); err != nil {
		return err
	}
	switch err := m.Delete(ctx, old.Name, old.Version); {
	case err == nil || errors.Is(err, state.ErrNotFound) && m.isRenamed(to): // the leader was faster
		return nil
	case errors.Is(err, state.ErrStale) || errors.Is(err, state.ErrInUse) || errors.Is(err, state.ErrNotFound): // somebody else was
		if undone := m.Delete(ctx, to, 1); !errors.Is(undone, state.ErrNotFound) {
			err = errors.Join(err, undone)
		}
		return err
	default:
		return vm.InDoubt(err)
	}
}

// isRenamed reports whether a VM exists, and the one that it replaces was deleted after it was defined.
func (m *Member) isRenamed(name string) bool {
	v := m.VM(name)
	return v != nil && v.Replaces.VM == ""
}

// endOfRename returns the deletion that completes the rename of old to renamed, or undoes it if old has
// changed since, or was gone before. It is nil if there is no such rename, or both have changed.
func endOfRename(renamed, old *state.VM) *state.Delete {
	switch {
	case renamed.Replaces.VM == "":
		return nil
	case old != nil && old.Version == renamed.Replaces.Version:
		return new(renamed.Replaces)
	case renamed.Version == 1:
		return &state.Delete{VM: renamed.Name, Version: 1}
	}
	return nil
}
