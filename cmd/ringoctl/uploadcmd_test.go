package main

import (
	"bytes"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// imageTools returns a folder, and a function that runs a command such as qemu-img in it.
func imageTools(t *testing.T) (dir string, run func(command string)) {
	if _, err := exec.LookPath("qemu-img"); err != nil {
		tier.Missing(t, "qemu-img is not installed")
	}
	dir = t.TempDir()
	return dir, func(command string) {
		t.Helper()
		words := strings.Fields(command)
		c := exec.Command(words[0], words[1:]...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		require.NoError(t, err, "%s: %s", command, out)
	}
}

// rawDisk writes the file "raw".
func rawDisk(t *testing.T, dir string) []byte {
	disk := make([]byte, 1<<20+512)
	copy(disk[70000:], bytes.Repeat([]byte("content "), 9000))
	copy(disk[len(disk)-3:], "end")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "raw"), disk, 0o600))
	return disk
}

func requireVolume(t *testing.T, s *servertest.Site, name string, want []byte) {
	t.Helper()
	var got bytes.Buffer
	require.NoError(t, s.As("ann").Download(t.Context(), name, &got, nil))
	require.Equal(t, len(want), got.Len(), name)
	require.True(t, bytes.Equal(want, got.Bytes()), name)
}

func TestUploadConverts(t *testing.T) {
	dir, run := imageTools(t)
	s := at(t, servertest.New(t), "ann")
	disk := rawDisk(t, dir)
	for _, c := range []struct{ file, options string }{
		{"a.vmdk", "vmdk -o subformat=streamOptimized"},
		{"b.vmdk", "vmdk -o subformat=monolithicFlat"},
		{"c.vmdk", "vmdk -o subformat=twoGbMaxExtentSparse"},
		{"d.vhd", "vpc -o force_size=on,subformat=fixed"},
		{"e.vhd.gz", "vpc -o force_size=on,subformat=fixed"},
		{"f.vhd.gz", "vpc -o force_size=on"},
		{"g.vhdx.gz", "vhdx -o block_size=1M"},
		{"h.vdi", "vdi"},
		{"i.qcow2", "qcow2 -c -o compression_type=zstd,extended_l2=on"},
	} {
		plain, gzip := strings.CutSuffix(c.file, ".gz")
		run("qemu-img convert -O " + c.options + " raw " + plain)
		if gzip {
			run("gzip -1 " + plain)
		}
		name := "main/" + c.file[:1]
		require.Equal(t, name+"\n", ok(t, "volume", "upload", filepath.Join(dir, c.file)))
		requireVolume(t, s, name, disk)
		ok(t, "volume", "delete", name)
	}

	refuses := func(file, says string) {
		require.Regexp(t, says, errorOf(t, exitFailed, "volume", "upload", filepath.Join(dir, file)))
		require.NotContains(t, ok(t, "volume", "list"), "main/")
	}
	require.NoError(t, os.Truncate(filepath.Join(dir, "b-flat.vmdk"), 1<<20))
	refuses("b.vmdk", `b-flat.vmdk.*incomplete`)
	require.NoError(t, os.Truncate(filepath.Join(dir, "g.vhdx.gz"), 9000))
	refuses("g.vhdx.gz", `ends within its gzip stream`)

	outside := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.Rename(filepath.Join(dir, "c-s001.vmdk"), outside))
	require.NoError(t, os.Symlink(outside, filepath.Join(dir, "c-s001.vmdk")))
	refuses("c.vmdk", `c-s001.vmdk.*escapes`)
}

// TestNodeThatDoesNotConvert gets no image that it would store as a raw disk.
func TestNodeThatDoesNotConvert(t *testing.T) {
	s := servertest.New(t)
	own, err := s.Keys.Node(servertest.Name)
	require.NoError(t, err)
	certificate, err := own.Certificate()
	require.NoError(t, err)
	old := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, "GET /v1/node", r.Method+" "+r.URL.Path)
		_, _ = io.WriteString(w, `{"name": "web", "software": "d24fb62"}`)
	}))
	old.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	old.StartTLS()
	defer old.Close()
	s.Address = old.Listener.Addr().String()
	at(t, s, "ann")

	dir, run := imageTools(t)
	run("qemu-img create -f vdi disk 1M")
	refusedWith(t, exitFailed, "qemu-img convert -f vdi", "volume", "upload", filepath.Join(dir, "disk"), "main/x")

	const minimal = "<Envelope><VirtualSystem><VirtualHardwareSection><Item><ResourceType>4</ResourceType><VirtualQuantity>8</VirtualQuantity></Item></VirtualHardwareSection></VirtualSystem></Envelope>"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.ovf"), []byte(minimal), 0o600))
	refusedWith(t, exitFailed, "version d24fb62, which cannot import", "vm", "import", filepath.Join(dir, "a.ovf"))
}
