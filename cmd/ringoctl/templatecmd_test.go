package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestTemplateCommands(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, strings.Repeat("data", 1<<15)), "main/data")
	require.Contains(t, ok(t, "vm", "template", "demo"), "is a template")
	require.Regexp(t, `demo +template`, ok(t, "vm", "list"))
	refused(t, "it is a template", "vm", "start", "demo")
	ok(t, "vm", "create", "web", "--from", "demo", "--linked", "--address", "10.0.0.7/24", "--start")
	refused(t, "--linked: ", "vm", "create", "web2", "--linked")
	ok(t, "vm", "template", "demo", "--off")
	ok(t, "volume", "rename", "main/data", "golden")
	ok(t, "vm", "start", "demo")

	require.Contains(t, succeeds(t, "vm", "clone", "web", "web2"), "crash-consistent")
	refused(t, `--keep: found "soon"`, "snapshot", "create", "web", "monday", "--keep", "soon")
	ok(t, "snapshot", "create", "web", "monday", "--disks-only", "--keep", "7d")
	require.Regexp(t, `monday .* on `, ok(t, "snapshot", "list", "web"))
	require.Regexp(t, `web +monday +\dm .* \d{4}-`, ok(t, "snapshot", "list"))
	ok(t, "vm", "clone", "web@monday", "test")
	refused(t, "there are: monday", "vm", "export", "web@tuesday", filepath.Join(t.TempDir(), "web.qcow2"))
	ok(t, "vm", "export", "web@monday", filepath.Join(t.TempDir(), "web.qcow2"))

	ok(t, "vm", "set", "web", "disks[0].snapshot=false")
	require.Contains(t, succeeds(t, "snapshot", "create", "web", "bare"), "leaves out disk 0")
	require.Contains(t, succeeds(t, "snapshot", "revert", "web", "bare"), "not reverted")
}
