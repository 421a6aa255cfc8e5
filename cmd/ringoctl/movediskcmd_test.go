package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestMoveDiskCommand(t *testing.T) {
	at(t, servertest.Install(t).AddMember(servertest.Name), "ann")
	ok(t, "volume", "create", "main/web", "1M")
	ok(t, "vm", "create", "-f", write(t, "name: web\nmemory: 8M\nkernel: talk\ndisks: [{volume: main/web}]"))
	ok(t, "vm", "start", "web")
	require.Equal(t, exitUsage, first(call("vm", "move-disk", "web", "0")))
	require.Equal(t, exitUsage, first(call("vm", "move-disk", "web", "vda", "--to", "main/new")))
	require.Equal(t, exitConflict, first(call("vm", "move-disk", "web", "0", "--to", "main/web")))
	require.Equal(t, "web: disk 0 is on main/new\n", ok(t, "vm", "move-disk", "web", "0", "--to", "main/new", "--delete-source"))
	require.Contains(t, ok(t, "vm", "show", "web"), "main/new")
	require.Contains(t, ok(t, "volume", "trash"), "main/web")
}
