package server_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestStalledBackupDownload ends its task and its export, and leaves no snapshot.
func TestStalledBackupDownload(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		c, _ := r.client()
		data := make([]byte, 3*mib)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data)
		require.NoError(t, c.Upload(t.Context(), "main/data", bytes.NewReader(data), int64(len(data)), nil))
		time.Sleep(time.Second) // tasks are listed by their start
		x, err := c.Exports().Open(t.Context(), "demo", v1.NewExport{})
		require.NoError(t, err)
		unpace := r.pace()
		conn, raw := r.entry.dialTLS()
		_, err = io.WriteString(conn, r.head(http.MethodGet, "vms/demo/exports/"+x.ID+"/backup", ""))
		require.NoError(t, err)
		dropped(t, raw, time.Minute, "a backup that is not read")
		unpace()
		time.Sleep(time.Minute)
		tasks, err := c.Tasks().List(t.Context())
		require.NoError(t, err)
		require.Equal(t, "back up VM demo", tasks[0].What)
		require.Contains(t, []string{v1.TaskCanceled, v1.TaskFailed}, tasks[0].State)
		snapshots, err := c.Snapshots().List(t.Context(), "demo")
		require.NoError(t, err)
		require.Empty(t, snapshots)
	})
}
