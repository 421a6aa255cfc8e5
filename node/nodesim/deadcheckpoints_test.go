package nodesim

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// The clean-up runs before the schedules, and looks at the checkpoints of all nodes.
func TestCheckpointsOnDeadArrayDelayNoSchedule(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 48 * mib}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		require.NoError(t, b.pool().Create("db", mib))
		w.must(b, http.MethodPost, "/v1/vms", definition("db", onPool("db")))
		for i := range 6 {
			w.must(b, http.MethodPost, "/v1/vms/db/snapshots", v1.NewSnapshot{Name: fmt.Sprint("s", i)})
		}
		defer w.turnOff(0)()
		w.must(a, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "main/web", Size: mib})
		web := definition("web", v1.DefinedDisk{Volume: "main/web"})
		web.SnapshotEvery, web.SnapshotKeep = "5m", 2
		w.must(a, http.MethodPost, "/v1/vms", web)
		w.must(a, http.MethodPost, "/v1/vms/web/start", nil)
		time.Sleep(90 * time.Second)
		require.NotZero(t, a.up.Load().node.Snapshots.Count("web"))
	})
}
