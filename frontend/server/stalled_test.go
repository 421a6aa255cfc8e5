package server_test

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/testkit/memnet"
)

// These tests check that a client that stalls loses its connection in bounded time.

// dropped requires that the node closes a connection within a time of the fake clock. The
// limits below include the 5 s that TLS tries to send its closing alert.
func dropped(t *testing.T, c *memnet.Conn, within time.Duration, what string) {
	t.Helper()
	select {
	case <-c.PeerClosed():
	case <-time.After(within):
		t.Errorf("%s: the connection is still open after %v", what, within)
	}
}

// pace makes each read take fake time. httputil.ReverseProxy flushes the header on a goroutine of its own, under
// the mutex of its writes; that must be over before a write stalls, or the clock never advances.
func (r *rig) pace() (unpace func()) {
	r.Network.Rate.Store(1 << 30)
	return func() { r.Network.Rate.Store(0) }
}

func TestUnauthenticatedClientIsDropped(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web"), t}
		dropped(t, s.dial(), 11*time.Second, "no handshake")
		const get, post = "GET /healthz HTTP/1.1\r\nHost: node\r\n\r\n", " HTTP/1.1\r\nHost: node\r\nContent-Type: application/json\r\nContent-Length: 900\r\n\r\n"
		for _, x := range []struct {
			what, first, again string // again is sent every 5 s
			within             time.Duration
		}{
			{"no request", "", "", 11 * time.Second},
			{"endless head", "GET / HTTP/1.1\r\n", "A: b\r\n", 11 * time.Second},
			{"no body", "POST /v1/login" + post, "", 36 * time.Second},
			{"dripping body", "POST /v1/login" + post, " ", 36 * time.Second},
			{"dripping upload", "POST /v1/node/update" + post, " ", 36 * time.Second},
			{"body that no handler reads", "POST /healthz" + post, " ", 36 * time.Second},
			{"idle after a request", get, "", 126 * time.Second},
			{"endless requests", get, get, 131 * time.Second},
			{"answers not read", strings.Repeat("GET /v1/openapi.json HTTP/1.1\r\nHost: node\r\n\r\n", 10), "", 126 * time.Second},
		} {
			c, raw := s.dialTLS()
			go func() {
				for _, err := io.WriteString(c, x.first); err == nil && x.again != ""; _, err = io.WriteString(c, x.again) {
					select {
					case <-time.After(5 * time.Second):
					case <-raw.PeerClosed():
						return
					}
				}
			}()
			dropped(t, raw, x.within, x.what)
			require.NoError(t, raw.Close())
			<-raw.PeerClosed()
		}
	})
}

func TestStalledSenderIsDropped(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		var u v1.Upload
		require.NoError(t, r.do(http.MethodPost, "/v1/uploads", v1.NewUpload{Volume: "main/new", Size: mib}, &u))
		for _, x := range [][2]string{
			{http.MethodPost, "volumes"}, {http.MethodPatch, "uploads/" + u.ID + "?offset=0"}, {http.MethodPost, "node/update"}, {http.MethodGet, "events"},
		} {
			c, raw := r.entry.dialTLS()
			_, err := io.WriteString(c, r.head(x[0], x[1], "Content-Type: application/json\r\nContent-Length: 1000\r\n")+"{")
			require.NoError(t, err)
			dropped(t, raw, 36*time.Second, x[1])
		}
		require.NoError(t, r.do(http.MethodDelete, "/v1/uploads/"+u.ID, nil, nil))
	})
}

func TestStalledReaderIsDropped(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		require.NoError(t, r.do(http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "main/big", Size: 8 * mib}, nil))
		const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
		stall := func(path, lines string, status int) *memnet.Conn {
			c, raw := r.entry.dialTLS()
			_, err := io.WriteString(c, r.head(http.MethodGet, path, lines))
			require.NoError(t, err)
			a, err := http.ReadResponse(bufio.NewReader(c), nil)
			require.NoError(t, err)
			require.Equal(t, status, a.StatusCode)
			return raw
		}
		unpace := r.pace()
		dropped(t, stall("volumes/main/big/content", "", http.StatusOK), 36*time.Second, "download")
		unpace()
		dropped(t, stall("events", "", http.StatusOK), 2*time.Minute, "events, once the buffers are full")
		dropped(t, stall("vms/other/console", upgrade, http.StatusSwitchingProtocols), time.Minute, "console")
		tunnel := stall("vms/other/vsock/22", upgrade, http.StatusSwitchingProtocols)
		go func() { _, _ = (<-r.guests).Write(make([]byte, 8*mib)) }()
		dropped(t, tunnel, 5*time.Minute+11*time.Second, "vsock")
	})
}
