package acmetest

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The external account binding that a server with Options.EAB requires.
const (
	EABKeyID = "ringo"
	EABKey   = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY"
)

// Options configure a server.
type Options struct {
	// Target is the test's address on 127.0.0.1 at which all challenges are validated.
	Target string
	EAB    bool
}

// Server is a running Pebble. It stops when its test ends.
type Server struct {
	Directory string
	CA        string         // the CA of the directory's HTTPS server, in PEM format
	Roots     *x509.CertPool // the roots of the certificates that it issues
}

// FreeAddress returns a loopback address with a free port.
func FreeAddress(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
}

// New starts a server, and skips the test if the build folder lacks Pebble.
func New(t testing.TB, build string, o Options) *Server {
	bin := filepath.Join(build, "cache/pebble/usr/bin")
	if _, err := os.Stat(bin); err != nil {
		t.Skip("Pebble is missing; scripts/install.sh pebble installs it")
	}
	donor := httptest.NewTLSServer(http.NotFoundHandler()) // has a certificate for 127.0.0.1, and a client that trusts it
	defer donor.Close()
	key, err := x509.MarshalPKCS8PrivateKey(donor.TLS.Certificates[0].PrivateKey)
	require.NoError(t, err)
	file := func(data []byte) string {
		name := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(name, data, 0o600))
		return name
	}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: donor.Certificate().Raw})
	dns := FreeAddress(t)
	api := FreeAddress(t)
	management := FreeAddress(t)
	port := netip.MustParseAddrPort(o.Target).Port()
	config, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": api, "managementListenAddress": management, "httpPort": port, "tlsPort": port,
		"certificate": file(ca), "privateKey": file(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"externalAccountBindingRequired": o.EAB, "externalAccountMACKeys": map[string]string{EABKeyID: EABKey},
	}})
	require.NoError(t, err)
	start(t, bin+"/pebble-challtestsrv", "-dns01", dns, "-management", "127.0.0.1:0", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01=")
	start(t, bin+"/pebble", "-config", file(config), "-dnsserver", dns)
	for _, address := range []string{dns, api, management} {
		require.Eventually(t, func() bool {
			conn, err := net.Dial("tcp", address)
			return err == nil && conn.Close() == nil
		}, time.Minute, 20*time.Millisecond)
	}
	answer, err := donor.Client().Get("https://" + management + "/roots/0")
	require.NoError(t, err)
	defer answer.Body.Close()
	root, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	s := &Server{Directory: "https://" + api + "/dir", CA: string(ca), Roots: x509.NewCertPool()}
	require.True(t, s.Roots.AppendCertsFromPEM(root))
	return s
}

func start(t testing.TB, program string, args ...string) {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0"}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
}
