package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

func TestDiskWipe(t *testing.T) {
	old := ram.NewBytes(make([]byte, 8<<20), false)
	require.NoError(t, pool.Create(old, 0))
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) { h.Disks = append(h.Disks, hostdisk.Disk{Name: "sdb", Disk: old}) }
	s := at(t, i.Add(servertest.Name), "oli")
	require.Equal(t, exitForbidden, first(call("disk", "wipe", "sdb")))
	at(t, s, "ann")
	require.Equal(t, exitConflict, first(call("disk", "wipe", "sda")))
	require.Equal(t, exitAbsent, first(call("disk", "wipe", "sdc")))

	code, shown := onTerminal(t, "\n", "disk", "wipe", "sdb")
	require.Equal(t, exitFailed, code)
	require.Regexp(t, `(?s)sdb \(8M.*lost for good.*\[y/N\].*nothing was changed`, shown)
	code, _ = onTerminal(t, "n\n", "disk", "wipe", "--yes", "sdb")
	require.Equal(t, exitOK, code)
	require.Equal(t, exitConflict, first(call("disk", "wipe", "sdb")), "nothing is left to wipe")
}
