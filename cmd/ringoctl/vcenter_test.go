package main

import (
	"math/rand/v2"
	"net/http"
	"testing"

	"github.com/vmware/govmomi/simulator"

	"ringo/control/imports/vsphere/vspheretest"
	"ringo/ctl/command/importcmd"
)

// vcenter is a simulated server whose password ringoctl has.
type vcenter struct{ *vspheretest.Server }

func newVCenter(t *testing.T, model *simulator.Model) *vcenter {
	t.Setenv(importcmd.PasswordVariable, vspheretest.Password)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	return &vcenter{vspheretest.New(t, model)}
}

func (v *vcenter) address(pattern string) string {
	return "vsphere://" + vspheretest.User + "@" + v.Login().Host + "/" + pattern
}

// args is a command line that imports the VMs of a pattern.
func (v *vcenter) args(pattern string, more ...string) []string {
	return append([]string{"vm", "import", v.address(pattern), "--thumbprint", v.Login().Thumbprint}, more...)
}

func noise(seed byte, size int) []byte {
	data := make([]byte, size)
	source := rand.NewChaCha8([32]byte{seed})
	for at := size; at > 0; at -= 4 << 20 { // the node's pool is small
		_, _ = source.Read(data[max(0, at-1<<19):at])
	}
	_, _ = source.Read(data[:4096])
	return data
}

// cutWriter breaks the connection after so many bytes.
type cutWriter struct {
	http.ResponseWriter
	left int
}

func (w *cutWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p[:min(len(p), w.left)])
	w.left -= n
	if w.left == 0 {
		_ = http.NewResponseController(w.ResponseWriter).Flush()
		panic(http.ErrAbortHandler)
	}
	return n, err
}
