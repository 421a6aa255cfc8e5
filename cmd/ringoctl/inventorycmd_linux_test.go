package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestInventoryOfOneNode(t *testing.T) {
	at(t, servertest.New(t), "vic")
	code, out, errOut := call("inventory", "--list")
	require.Equal(t, []any{exitOK, ""}, []any{code, errOut})
	var groups map[string]struct{ Hosts []string }
	require.NoError(t, json.Unmarshal([]byte(out), &groups))
	require.Equal(t, []string{"demo", "other"}, groups["node_web"].Hosts)
	require.Contains(t, ok(t, "inventory", "--host", "demo"), `"ringo_node": "web"`)
	refused(t, "has no host", "inventory", "--host", "absent")
	refused(t, "give --list or --host", "inventory", "--list", "--host", "demo")
}

// TestInventoryInAnsible: Ansible reads a cluster's VMs through the script of the documentation, and takes
// notes as text.
func TestInventoryInAnsible(t *testing.T) {
	tier.Long(t)
	if _, err := exec.LookPath("ansible-inventory"); err != nil {
		tier.Missing(t, "no Ansible; run: scripts/install.sh ansible")
	}
	i := servertest.Install(t)
	at(t, i.NewRack().AddCluster(i, servertest.Name, "b")[0], "ann")
	const notes = "{{ 6 * 7 }} {% if 1 %}yes{% endif %}"
	ok(t, "--on", "b", "vm", "create", "shop", "--memory", "32M", "--disk", "1M", "--tag", "eu-west,007", "--notes", notes, "--user", "bea", "--address", "10.0.0.7/24")
	ok(t, "vm", "set", "other", "--add-tag", "ha")
	ok(t, "vm", "rename", "other", "spare")
	ok(t, "vm", "protect", "spare")

	dir := t.TempDir()
	out, err := exec.Command("go", "build", "-o", dir, ".").CombinedOutput()
	require.NoError(t, err, "%s", out)
	script := filepath.Join(dir, "ringo.sh")
	require.NoError(t, os.WriteFile(script, []byte("#!/bin/sh\nexec ringoctl inventory \"$@\"\n"), 0o755))
	ansible := func(program string, args ...string) string {
		c := exec.Command(program, append([]string{"-i", script}, args...)...)
		var errOut strings.Builder
		c.Dir, c.Stderr = dir, &errOut
		c.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "HOME="+dir, "LC_ALL=C.UTF-8")
		out, err := c.Output()
		require.NoError(t, err, errOut.String())
		require.Empty(t, errOut.String(), "warnings")
		return string(out)
	}
	var groups map[string]struct{ Hosts []string }
	require.NoError(t, json.Unmarshal([]byte(ansible("ansible-inventory", "--list")), &groups))
	require.ElementsMatch(t, []string{"demo@b", "other", "shop"}, groups["node_b"].Hosts)
	require.ElementsMatch(t, []string{"demo@b", "demo@web", "other", "shop", "spare"}, groups["ringo"].Hosts)
	require.Equal(t, []string{"shop"}, groups["tag_eu_west"].Hosts)
	require.Equal(t, []string{"spare"}, groups["tag_ha"].Hosts)
	require.Contains(t, ansible("ansible-inventory", "--host", "shop"), `"ansible_host": "10.0.0.7"`)
	// The module debug connects to no host.
	require.Contains(t, ansible("ansible", "tag_007", "-c", "local", "-m", "debug", "-a", "msg='{{ ansible_user }} {{ ringo_notes }}'"), "bea "+notes)
}
