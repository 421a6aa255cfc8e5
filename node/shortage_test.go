package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/admission"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/pool"
)

// TestSnapshotsWhileShortOfMemory: deleting one frees host memory, and a live migration must
// not overlook any.
func TestSnapshotsWhileShortOfMemory(t *testing.T) {
	const web = "{name: web, memory: 8M, kernel: talk}"
	const base = "node: {state: sdb}\npools: [{name: main, device: sda}]\nvms: [{name: demo, memory: 8M, kernel: talk}]\n"
	synctest.Test(t, func(t *testing.T) {
		r, main, kept := nodetest.NewRack(t), nodetest.NewDisk("main"), nodetest.NewDisk("kept")
		require.NoError(t, pool.Create(main, 0))
		require.NoError(t, r.Boot(base, main, kept))
		require.NoError(t, r.Editor.Define("web", []byte(web), ""))
		require.NoError(t, nodetest.Take(t, r.Node, "web", "earlier", true))
		require.NoError(t, r.Editor.Delete("web", store.Any))
		require.NoError(t, r.Editor.Define("web", []byte(web), ""))
		require.NoError(t, nodetest.Take(t, r.Node, "web", "own", true))

		require.NoError(t, r.Boot(base, main, kept))
		r.Memory.Account(admission.API).Force(r.Memory.Usage().Heap.Limit)
		require.Error(t, r.Memory.Admit())
		require.NoError(t, r.Snapshots.Delete("web", "earlier"))
		require.Equal(t, []string{"own"}, nodetest.Snapshots(t, r.Node, "web"))
	})
}
