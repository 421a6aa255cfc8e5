package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/ctl/command/nodecmd"
	"ringo/frontend/server/servertest"
)

func TestAdoptionTakesNoNameTwice(t *testing.T) {
	i := servertest.Install(t)
	one, two := i.AddMember("node1"), i.AddMember("node2")
	one.FormCluster(two)
	require.NoError(t, os.Remove(filepath.Join(i.Keys.Path, "nodes", "node2.pem")), "it was adopted on the page")
	_, err := i.Keys.Node("node3") // for a bundle
	require.NoError(t, err)
	useKeyFolder(t, i.Keys)
	ok(t, "context", "set", "node1", one.Address)
	b := i.AddBlank()

	t.Run("a failed adoption leaves no node that a rotation would wait for", func(t *testing.T) {
		require.NotEqual(t, exitOK, first(call("node", "adopt", b.Address, "--code", "AAAA-AAAA-AAAA-AAAA", "--name", "typo")))
		require.NotEqual(t, exitOK, first(call("node", "adopt", one.Address, "--code", b.Code.String())))
		names, err := i.Keys.Nodes()
		require.NoError(t, err)
		require.Equal(t, []string{"node1", "node3"}, names)
	})
	for _, name := range []string{"node2", "Node2"} {
		refusedWith(t, exitFailed, "--name: the node node2 is running", "node", "adopt", b.Address, "--code", b.Code.String(), "--name", name)
	}
	require.Equal(t, "node4: adopted\n", ok(t, "node", "adopt", b.Address, "--code", b.Code.String()))
}

func TestFailedInstallationNamesTheNextStep(t *testing.T) {
	i := servertest.Install(t)
	useKeyFolder(t, i.Keys)
	b, image := i.AddBlank(), filepath.Join(t.TempDir(), nodecmd.StockImage)
	require.NoError(t, os.WriteFile(image, nil, 0o600))
	code, out, said := call("node", "adopt", b.Address, "--code", b.Code.String(), "--install", "/dev/sdz", "--image", image,
		"--address", "10.0.2.11/24", "--no-restart", "--erase")
	require.NotEqual(t, exitOK, code)
	require.Equal(t, "node1: adopted\n", out)
	require.Contains(t, said, "/dev/sdz")
	require.Contains(t, said, "ringoctl --node node1 node install DISK")
	require.Contains(t, said, " --address=10.0.2.11/24 --no-restart=true")
	require.NotContains(t, said, "--erase")
}
