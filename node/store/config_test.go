package store_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/nodetest"
	"ringo/node/store"
)

const mib = 1 << 20

func TestChangesOutliveARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, nodetest.OneVMWithState)
		require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: talk"), ""))
		require.NoError(t, n.Editor.Define("demo", []byte("name: demo\nmemory: 16M\nkernel: talk"), store.Any))

		n, err := nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 2)
		require.EqualValues(t, 16*mib, n.VMs.List()[0].Definition().Memory)
		require.Contains(t, nodetest.Logged(n), "info changed on this node, and so not as in its bundle: vms demo, vms web")

		// Another bundle: what it adds is there, what both have changed is as on the node.
		next := strings.Replace(nodetest.OneVMWithState, "memory: 8M", "memory: 32M", 1) + "  - {name: more, memory: 8M, kernel: talk}\n"
		n, err = nodetest.Restart(t, m, n, next)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 3)
		require.EqualValues(t, 16*mib, n.VMs.List()[0].Definition().Memory)
		require.Contains(t, nodetest.Logged(n), "warn the bundle has changed this too, and what was changed on the node counts: vms demo")

		require.NoError(t, n.Editor.Delete("web", store.Any))
		n, err = nodetest.Restart(t, m, n, next)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 2)
	})
}

// TestAKeptVMWithoutItsKernel: a bundle comes without the file that a kept definition
// needs. That VM alone is missing, and comes back with the file.
func TestAKeptVMWithoutItsKernel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = "  - {name: other, memory: 8M, kernel: deaf, autostart: false}\n"
		m, n := nodetest.Load(t, 64*mib, nodetest.OneVMWithState+files)
		require.NoError(t, n.Editor.Define("web", []byte("name: web\nmemory: 8M\nkernel: deaf"), ""))
		n, err := nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.ErrorIs(t, err, bundle.ErrNoFile)
		require.ErrorContains(t, err, "left out, until they are fixed: web")
		require.Len(t, n.VMs.List(), 1)
		require.NoError(t, n.Editor.Define("more", []byte("name: more\nmemory: 8M\nkernel: talk"), ""), "others can be changed")
		n, err = nodetest.Restart(t, m, n, nodetest.OneVMWithState+files)
		require.NoError(t, err)
		require.Len(t, n.VMs.List(), 4)
	})
}
