package main

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/hv"
)

// TestCopiesDoNotAutostart: only a VM that replaces its original, or is started at once, starts with the node.
func TestCopiesDoNotAutostart(t *testing.T) {
	s, dir := at(t, servertest.New(t), "ann"), t.TempDir()
	starts := func(want bool, name string, args ...string) {
		t.Helper()
		out := succeeds(t, args...)
		require.Contains(t, out, map[bool]string{true: name + ": starts with the node", false: name + ": does not start with the node"}[want])
		v, err := s.As("ann").VMs().Get(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, want, v.Definition.Autostart, args)
	}
	ok(t, "volume", "create", "main/data", "1M")
	ok(t, "vm", "set", "demo", "autostart=true")
	starts(false, "a", "vm", "clone", "demo", "a")
	starts(false, "b", "vm", "create", "b", "--from", "demo")
	starts(true, "c", "vm", "create", "c", "--from", "demo", "--set", "autostart=true")
	starts(true, "d", "vm", "create", "d", "--from", "demo", "--start")
	starts(false, "e", "vm", "create", "e", "--from", "a", "--start")

	ok(t, "backup", "create", dir, "c")
	starts(false, "f", "backup", "restore", dir, "c", "f")
	ok(t, "vm", "delete", "c")
	starts(false, "c", "backup", "restore", dir, "c", "--new-identity")
	ok(t, "vm", "delete", "c")
	starts(true, "c", "backup", "restore", dir, "c")
}

func TestCopiesStayOffWhenTheNodeRestarts(t *testing.T) {
	s, dir, ova := installWithFirmware(t).AddMember(servertest.Name), t.TempDir(), filepath.Join(t.TempDir(), "demo.ova")
	at(t, s, "ann")
	ok(t, "volume", "create", "main/data", "1M")
	ok(t, "vm", "clone", "demo", "cloned")
	ok(t, "backup", "create", dir, "demo")
	ok(t, "backup", "restore", dir, "demo", "restored")
	ok(t, "vm", "export", "demo", ova)
	ok(t, "vm", "import", ova, "imported")

	s.Fail()
	s.Boot(nil)
	s.Node.Autostart()
	tried := map[string]bool{}
	for _, v := range s.Node.VMs.List() {
		tried[v.Name()] = v.Machine().State() == hv.StateRunning || v.AutostartFailure() != nil
	}
	require.Equal(t, map[string]bool{"demo": true, "other": true, "cloned": false, "restored": false, "imported": false}, tried)
}

func TestStoppedVMHasNothingPending(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "create", "main/data", "1M")
	ok(t, "vm", "start", "demo")
	require.Contains(t, ok(t, "vm", "set", "demo", "--memory", "16M"), "pending")
	ok(t, "vm", "stop", "demo")
	require.NotContains(t, ok(t, "vm", "list"), "pending")
	require.Regexp(t, `(?s)state +stopped.*memory +16M`, ok(t, "vm", "show", "demo"))
}

func TestAdviceOnVolumes(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	_, _, errOut := call("vm", "set", "demo", "--add-disk", "10000001")
	require.Contains(t, errOut, "must be a multiple of")
	require.NotContains(t, errOut, "beyond the end")

	ok(t, "volume", "create", "main/data", "1M")
	refused(t, "in use by the VM demo", "volume", "delete", "main/data", "--yes")
	s.MoveToTrash("main/data")
	refused(t, "volume restore main/data", "vm", "start", "demo")
}
