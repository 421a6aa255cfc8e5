package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestResizeMemoryCommand(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	require.NoError(t, s.Node.Editor.Define("desk", []byte("{name: desk, memory: 8M, memory-max: 16M, kernel: talk}"), ""))
	refused(t, "it must run", "vm", "memory", "desk", "12M")
	ok(t, "vm", "start", "desk")
	refused(t, "expected a multiple of 2M from 8M to 16M", "vm", "memory", "desk", "18M")
	refused(t, "SIZE: ", "vm", "memory", "desk", "much")
	require.Equal(t, "desk: the guest is asked to have 12M\n", ok(t, "vm", "memory", "desk", "12M"))
	require.EqualValues(t, 12<<20, s.FindVM("desk").Machine().Memory().Requested)
}
