package nodesim

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// The checkpoints of a local VM may lie in a pool of its node. Another node does not see them, and must not
// take the snapshots of a cluster volume for orphans.
func TestCleanUpKeepsPartsOfAnotherNodesSnapshots(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		require.NoError(t, b.pool().Create("data", mib))
		w.must(b, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "main/system", Size: mib})
		db := definition("db", v1.DefinedDisk{Volume: "main/system"}, onPool("data"))
		db.SnapshotEvery, db.SnapshotKeep = "5m", 2
		w.must(b, http.MethodPost, "/v1/vms", db)
		w.must(b, http.MethodPost, "/v1/vms/db/start", nil)
		time.Sleep(70 * time.Second)
		w.must(b, http.MethodPost, "/v1/vms/db/stop", nil)
		require.Len(t, b.volume("data").Snapshots, 1)

		w.must(a, http.MethodPost, "/v1/vms", definition("report", v1.DefinedDisk{Volume: "shared/data", ReadOnly: true}))
		time.Sleep(70 * time.Second)
		require.Len(t, b.volume("data").Snapshots, 1)
	})
}
