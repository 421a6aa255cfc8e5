package logintest

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The client that the providers know.
const (
	Client       = "ringo"
	ClientSecret = "client secret"
)

// Zitadel is the running program of the folder provider.
type Zitadel struct {
	Issuer, CA string

	t   testing.TB
	dir string
}

// StartZitadel runs a provider until the test ends. It skips the test if the build folder lacks the program.
func StartZitadel(t testing.TB, build string, redirects ...string) *Zitadel {
	program := filepath.Join(build, "bin/oidc-provider")
	if _, err := os.Stat(program); err != nil {
		t.Skip("the OpenID provider is missing; scripts/install.sh oidc builds it")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	socket, err := l.(*net.TCPListener).File()
	require.NoError(t, err)
	defer socket.Close()
	z := &Zitadel{Issuer: "https://" + l.Addr().String() + "/", t: t}
	z.dir, _, z.CA = certificate(t)
	z.SetUsers(nil)
	cmd := exec.CommandContext(t.Context(), program, append([]string{z.dir}, redirects...)...)
	cmd.ExtraFiles, cmd.Stderr = []*os.File{socket}, t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return z
}

// SetUsers replaces the users and their groups.
func (z *Zitadel) SetUsers(groups map[string][]string) {
	text, err := json.Marshal(groups)
	require.NoError(z.t, err)
	write(z.t, z.dir+"/users.json", string(text))
}
