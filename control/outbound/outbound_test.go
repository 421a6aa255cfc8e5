package outbound

import (
	"bufio"
	"context"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// serving returns a dialer to a server in memory, which is told the address that was dialed.
func serving(serve func(address string, c net.Conn)) Dialer {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			serve(address, far)
		}()
		return near, nil
	}
}

func TestOnlyTheOriginIsReached(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("another server was reached") }))
	defer other.Close()
	s := httptest.NewTLSServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer s.Close()
	origin, _ := url.Parse(s.URL)
	c := Config{CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))}

	a, err := c.Client(origin).Get(s.URL)
	require.NoError(t, err)
	a.Body.Close()
	require.Equal(t, http.StatusTemporaryRedirect, a.StatusCode)

	following := &http.Client{Transport: c.Transport(origin)}
	_, err = following.Get(s.URL)
	require.ErrorContains(t, err, "is not the configured server")
	_, err = following.Get("http://" + origin.Host)
	require.ErrorContains(t, err, "is not the configured server", "without TLS")

	_, err = Config{}.Client(origin).Get(s.URL)
	require.ErrorContains(t, err, "certificate signed by unknown authority")
}

func TestASilentServerFailsAndASlowOneDoesNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := Config{Dial: serving(func(_ string, c net.Conn) {
			for range 8 { // the client's read waits meanwhile
				time.Sleep(DefaultIdle - time.Second)
				_, _ = io.CopyN(io.Discard, c, writeStep)
			}
			_, _ = io.Copy(io.Discard, c)
		})}.Connect(t.Context(), "nas:22")
		require.NoError(t, err)
		read := make(chan error)
		go func() {
			_, err := conn.Read(make([]byte, 1))
			read <- err
		}()
		_, err = conn.Write(make([]byte, 8*writeStep))
		require.NoError(t, err)
		written := time.Now()
		require.ErrorIs(t, <-read, os.ErrDeadlineExceeded)
		require.Equal(t, DefaultIdle, time.Since(written))
	})
}

func TestProxy(t *testing.T) {
	for _, c := range []struct{ name, answer, fails string }{
		{"a server that speaks first", "HTTP/1.1 200 OK\r\n\r\n220 ready", ""},
		{"refused", "HTTP/1.1 403 Forbidden\r\n\r\n", "proxy gate:3128: it answers 403 to a request for mail:25"},
		{"silent", "", "deadline exceeded"},
		{"endless", "HTTP/1.1 200 OK\r\nX: " + string(make([]byte, 2*maxHeader)), "proxy gate:3128"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, err := Config{Proxy: "http://gate:3128", Dial: serving(func(address string, far net.Conn) {
					if q, err := http.ReadRequest(bufio.NewReader(far)); err == nil && address == "gate:3128" && q.Host == "mail:25" {
						_, _ = io.WriteString(far, c.answer)
						_, _ = io.Copy(io.Discard, far)
					}
				})}.Connect(t.Context(), "mail:25")
				if c.fails != "" {
					require.ErrorContains(t, err, c.fails)
					return
				}
				require.NoError(t, err)
				defer conn.Close()
				greeting, _ := io.ReadAll(io.LimitReader(conn, 9))
				require.Equal(t, "220 ready", string(greeting))
			})
		})
	}
}
