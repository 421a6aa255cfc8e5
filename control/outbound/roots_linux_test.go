package outbound

import (
	"crypto/x509"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// A process loads its roots once, so the test runs in a new one.
func TestSystemWithoutRootsTrustsThePublicCAs(t *testing.T) {
	if os.Getenv("SSL_CERT_FILE") != os.DevNull {
		child := exec.Command(os.Args[0], "-test.run="+t.Name())
		child.Env = []string{"SSL_CERT_FILE=" + os.DevNull, "SSL_CERT_DIR=" + t.TempDir()}
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	empty := func() bool {
		roots, err := x509.SystemCertPool()
		require.NoError(t, err)
		return roots.Equal(x509.NewCertPool())
	}
	require.True(t, empty())
	require.Nil(t, Config{}.TLS("example.com").RootCAs)
	require.False(t, empty())
}
