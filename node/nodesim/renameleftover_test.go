package nodesim

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/node/snapshot"
	nodevm "ringo/node/vm"
)

// What an interrupted rename has left is recognized by the original, which therefore has to be deleted last.
func TestRenameLeftoverGoesWithItsSnapshotAfterAPartition(t *testing.T) {
	for commits := range uint64(3) {
		t.Run(fmt.Sprint("cut after ", commits, " commits"), func(t *testing.T) {
			scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib, level: release.Level04}, func(t *testing.T, w *world) {
				a := w.machines[0]
				require.NoError(t, a.pool().Create("data", mib))
				w.must(a, http.MethodPost, "/v1/vms", definition("db", onPool("data")))
				snapshots := a.up.Load().node.Snapshots
				require.NoError(t, snapshots.Take(t.Context(), "db", "s", snapshot.Options{}))
				require.Error(t, snapshots.Rename(t.Context(), "db", "shop", func() error { return nodevm.ErrInDoubt }))
				require.True(t, snapshots.MayExist("shop"))
				time.Sleep(time.Second)

				at := w.committed() + commits
				w.background(func() {
					for end := time.Now().Add(time.Second); w.committed() < at && time.Now().Before(end); {
						time.Sleep(latency / 2)
					}
					time.AfterFunc(17*time.Second, w.cutOff(a)) // a little longer than one request to the cluster may take
				})
				err := snapshots.Delete("db", "s")
				time.Sleep(time.Minute)
				if err != nil {
					require.NoError(t, snapshots.Delete("db", "s"))
				}
				require.Len(t, a.pool().Volumes(), 1, "%+v", a.pool().Volumes())
			})
		})
	}
}
