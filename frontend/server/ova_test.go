package server_test

import (
	"archive/tar"
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/testkit/tier"
)

// prepareOVA returns the request for the OVA of demo, whose volume has poolData.
func (r *rig) prepareOVA(t *testing.T) (request string) {
	c, _ := r.client()
	require.NoError(t, c.Upload(t.Context(), "main/data", bytes.NewReader(poolData), int64(len(poolData)), nil))
	x, err := c.Exports().Open(t.Context(), "demo", v1.NewExport{})
	require.NoError(t, err)
	path := "vms/demo/exports/" + x.ID + "/ova"
	refused(t, http.StatusConflict, c.Do(t.Context(), http.MethodGet, "/v1/"+path, "", nil, nil))
	var task v1.Task
	err = c.Do(t.Context(), http.MethodPost, "/v1/"+path, "", nil, &task)
	require.Contains(t, completes(t, c)(task, err), "the node loads its kernel")
	return r.head(http.MethodGet, path, "")
}

func (r *rig) requireNoSnapshots(t *testing.T) {
	c, _ := r.client()
	snapshots, err := c.Snapshots().List(t.Context(), "demo")
	require.NoError(t, err)
	require.Empty(t, snapshots)
}

func TestTheNodeSendsAnOVA(t *testing.T) {
	if _, err := exec.LookPath("qemu-img"); err != nil {
		tier.Missing(t, err)
	}
	bothWays(t, func(t *testing.T, r *rig) {
		conn, _ := r.entry.dialTLS()
		defer conn.Close()
		_, err := io.WriteString(conn, r.prepareOVA(t))
		require.NoError(t, err)
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		file, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		require.Len(t, file, int(answer.ContentLength))
		require.Contains(t, answer.Header.Get("Content-Disposition"), "demo.ova")
		r.requireNoSnapshots(t)

		members := map[string][]byte{}
		archive := tar.NewReader(bytes.NewReader(file))
		for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
			require.NoError(t, err)
			members[h.Name], err = io.ReadAll(archive)
			require.NoError(t, err)
		}
		image := members["demo-disk0.vmdk"]
		require.Contains(t, string(members["demo.ovf"]), fmt.Sprintf(`ovf:size="%d"`, len(image)))
		require.Contains(t, string(members["demo.mf"]), fmt.Sprintf("SHA256(demo-disk0.vmdk)= %x\n", sha256.Sum256(image)))
		vmdk, raw := filepath.Join(t.TempDir(), "vmdk"), filepath.Join(t.TempDir(), "raw")
		require.NoError(t, os.WriteFile(vmdk, image, 0o600))
		require.NoError(t, os.WriteFile(raw, poolData, 0o600))
		out, err := exec.Command("qemu-img", "compare", vmdk, raw).CombinedOutput()
		require.NoError(t, err, "%s", out)
	})
}

func TestAStalledOVAEndsItsExport(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		request := r.prepareOVA(t)
		unpace := r.pace()
		conn, raw := r.entry.dialTLS()
		_, err := io.WriteString(conn, request)
		require.NoError(t, err)
		dropped(t, raw, time.Minute, "an OVA that is not read")
		unpace()
		time.Sleep(time.Minute)
		r.requireNoSnapshots(t)
	})
}
