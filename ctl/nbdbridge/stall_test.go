package nbdbridge

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

// A read stalls while its NBD client takes no replies.
func TestStalledReadsLeaveTheConnectionsToOthers(t *testing.T) {
	content := make([]byte, 64<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	synctest.Test(t, func(t *testing.T) {
		node := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			http.ServeContent(w, q, "", time.Time{}, bytes.NewReader(content))
		}))
		data := client.Over(node.Client().Transport, "example.com").Parallel(connections)
		defer data.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		vm := (&servedVM{data: data, selector: "web"}).exportOf(v1.ExportDisk{}, DiskDescription{})
		volume := &servedVolume{requests: data.VolumeHandles()}

		for _, read := range []func(context.Context, uint64, uint64) (io.ReadCloser, error){vm.Read, volume.read} {
			var stalled []io.ReadCloser
			for range connections + 1 {
				r, err := read(ctx, 100, 60_000)
				require.NoError(t, err)
				_, err = io.CopyN(io.Discard, r, 900)
				require.NoError(t, err)
				stalled = append(stalled, r)
			}
			for _, r := range stalled {
				rest, err := io.ReadAll(r)
				require.NoError(t, err)
				require.True(t, bytes.Equal(content[1000:60_100], rest))
				require.NoError(t, r.Close())
			}
		}
	})
}
