package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
)

// A nightly backup may meet a start, or a failover.
func TestASnapshotSucceedsWhileItsVMStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		v, _ := n.VMs.Find("web")
		for range 100 {
			taken := make(chan error)
			go func() { taken <- nodetest.Take(t, n, "web", "nightly", true) }()
			started := v.Start() // it is refused while the snapshot of the stopped VM is made
			require.NoError(t, <-taken)
			require.NoError(t, n.Snapshots.Delete("web", "nightly"))
			if started == nil {
				require.NoError(t, v.Stop())
			}
		}
	})
}
