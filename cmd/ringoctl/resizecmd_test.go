package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestResizeMemoryCommand(t *testing.T) {
	s := servertest.New(t)
	at(t, s, "ann")
	require.NoError(t, s.Node.Editor.Define("desk", []byte("{name: desk, memory: 8M, memory-max: 16M, kernel: talk}"), ""))
	refused := func(size, want string) {
		t.Helper()
		code, _, said := call("vm", "memory", "desk", size)
		require.NotZero(t, code)
		require.Contains(t, said, want)
	}
	refused("12M", "it must run")
	ok(t, "vm", "start", "desk")
	refused("18M", "expected a multiple of 2M from 8M to 16M")
	refused("much", "SIZE: ")
	require.Equal(t, "desk: the guest is asked to have 12M\n", ok(t, "vm", "memory", "desk", "12M"))
	v, err := s.Node.VMs.Find("desk")
	require.NoError(t, err)
	require.EqualValues(t, 12<<20, v.Machine().Memory().Requested)
}
