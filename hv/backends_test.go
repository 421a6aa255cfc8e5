package hv

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/machine"
	"ringo/x86/asm"
)

// TestBackendsThatCannotBeOpened: the VM says why, and holds nothing.
func TestBackendsThatCannotBeOpened(t *testing.T) {
	missing := errors.New("the disk is not there")
	var backends func() (*machine.Backends, error)
	v := newTestVM(t, func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) { return backends() }
	}, func(a *asm.Asm) { a.Hlt() })
	backends = func() (*machine.Backends, error) { return nil, missing }
	require.ErrorIs(t, v.Start(), missing)
	require.Equal(t, StateCreated, v.State())
	require.Zero(t, v.host.arena.InUse())
	backends = func() (*machine.Backends, error) { return &machine.Backends{}, nil }
	require.NoError(t, v.Start())
	v.close(t)
}
