package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestSnapshotCommands(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "vm", "create", "-f", write(t, "name: web\nmemory: 8M\nkernel: talk\ndisks: [{ram: 64K}]"))
	ok(t, "vm", "start", "web")
	require.Contains(t, ok(t, "snapshot", "create", "web", "before"), "web: snapshot before was made")
	require.Regexp(t, `before +20\d\d-.* on `, ok(t, "snapshot", "list", "web"))
	refused(t, "already has a snapshot before\nchoose another name, or delete that snapshot first", "snapshot", "create", "web", "before")
	_, out, errOut := call("snapshot", "revert", "web", "before")
	require.Contains(t, out, "web: reverted to before")
	require.Contains(t, errOut, "the guest's clock is behind")
	require.Contains(t, ok(t, "node", "log"), "the guest's clock is behind")
	require.Regexp(t, `web +running`, ok(t, "vm", "list"))

	ok(t, "snapshot", "create", "web", "left")
	call("snapshot", "revert", "web", "before")
	ok(t, "snapshot", "create", "web", "right")
	refused(t, "NEW: ", "snapshot", "rename", "web", "left", "no name")
	require.Contains(t, ok(t, "snapshot", "rename", "web", "left", "first"), "snapshot left is now first")
	ok(t, "snapshot", "set", "web", "first", "--notes", "a dead end")
	require.Regexp(t, "\nbefore .*\n\\|- first .* a dead end\n`- right .* yes", ok(t, "snapshot", "tree", "web"))
	ok(t, "snapshot", "delete", "web", "first")
	ok(t, "snapshot", "delete", "web", "right")

	ok(t, "vm", "stop", "web")
	ok(t, "vm", "delete", "web")
	ok(t, "vm", "create", "-f", write(t, "name: web\nmemory: 8M\nkernel: talk"))
	require.NotContains(t, ok(t, "snapshot", "list", "web"), "before")
	require.Contains(t, ok(t, "snapshot", "adopt", "web"), "web: has adopted 1 snapshot")
	require.Contains(t, ok(t, "snapshot", "adopt", "web"), "no deleted VM of this name has left snapshots")
	require.Contains(t, ok(t, "snapshot", "list", "web"), "before")
	ok(t, "snapshot", "delete", "web", "before")
	require.Equal(t, exitAbsent, first(call("snapshot", "delete", "web", "before")))
	require.Equal(t, exitUsage, first(call("snapshot", "create", "web")))
}
