package nodesim

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/pool"
)

// The cluster revokes the reading of a node that is cut off, and lets other nodes write. So no copy that
// such a node has made may count as whole.
func TestCopyByCutOffNodeFails(t *testing.T) {
	for name, copyBy := range map[string]func(w *world, m *machine, to string) error{
		"download": func(w *world, m *machine, _ string) error {
			ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
			defer cancel()
			return m.api.Download(ctx, "shared/data@s", io.Discard, nil)
		},
		"clone into another pool": func(w *world, m *machine, to string) error {
			return w.ask(m, http.MethodPost, "/v1/volumes/shared/data@s/clone", v1.VolumeClone{Name: to})
		},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib, latency: 20 * time.Millisecond}, func(t *testing.T, w *world) {
				m := w.machines[2]
				require.NoError(t, m.pool().Import("data", mib, bytes.NewReader(bytes.Repeat([]byte{'A'}, mib))))
				c, err := m.pool().Capture(pool.Pair{Volume: "data", Snapshot: "data@s"})
				require.NoError(t, err)
				require.NoError(t, c.Commit())
				require.NoError(t, copyBy(w, m, "main/whole"))
				time.Sleep(time.Second)

				w.background(func() {
					for len(m.volume("data").Readers) == 0 {
						time.Sleep(latency)
					}
					for _, o := range w.machines[:2] {
						w.cutBothWays(m.address, o.address)
					}
				})
				require.Error(t, copyBy(w, m, "main/torn"))
				_, err = m.api.Volumes().Get(t.Context(), "main/torn")
				require.Error(t, err)
			})
		})
	}
}
