package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestCDROMCommands(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	s.AddISO("debian", "Debian")
	require.NoError(t, s.Node.Editor.Define("desk", []byte("{name: desk, machine: ringo-3, memory: 8M, kernel: talk, cdroms: [{}, {}]}"), ""))
	require.Equal(t, "desk: cdrom 0: volume main/debian\n", ok(t, "vm", "cdrom", "insert", "desk", "main/debian"))
	require.Contains(t, ok(t, "vm", "cdrom", "insert", "desk", "image:talk", "--drive", "1"), "cdrom 1: image talk")
	require.Equal(t, "desk: cdrom 0: empty\n", ok(t, "vm", "cdrom", "eject", "desk"))
	require.Regexp(t, `cdrom 0 +empty\ncdrom 1 +image talk`, ok(t, "vm", "show", "desk"))
	require.Equal(t, exitAbsent, first(call("vm", "cdrom", "eject", "desk", "--drive", "2")))
	require.Equal(t, exitAbsent, first(call("vm", "cdrom", "insert", "desk", "main/absent")))
}
