package witness

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConnectionsComeFromTheListeningAddress(t *testing.T) {
	member, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer member.Close()
	for listening, want := range map[string]string{
		"127.0.0.9": "127.0.0.9",
		"::":        "127.0.0.1", // behind NAT
		"::1":       "127.0.0.1", // the other IP version
	} {
		conn, err := dialFrom(&net.TCPAddr{IP: net.ParseIP(listening), Port: 7443})(t.Context(), member.Addr().String())
		require.NoError(t, err, listening)
		require.Equal(t, want, conn.LocalAddr().(*net.TCPAddr).IP.String(), listening)
		require.NoError(t, conn.Close())
	}
}
