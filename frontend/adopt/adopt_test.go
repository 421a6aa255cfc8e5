package adopt

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
)

func nodeKeys(t *testing.T) *keys.Node {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	k, err := f.Node("node1")
	require.NoError(t, err)
	return k
}

// waiting serves a machine. Its keys come by the channel.
func waiting(t *testing.T, accept func(*keys.Node, string) error) (*Server, string, <-chan *keys.Node) {
	s, err := NewServer(accept)
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	got := make(chan *keys.Node, 1)
	go func() {
		k, _ := s.Serve(l)
		got <- k
	}()
	return s, l.Addr().String(), got
}

func TestAdoption(t *testing.T) {
	var refuses atomic.Bool
	s, address, got := waiting(t, func(*keys.Node, string) error {
		if refuses.Swap(false) {
			return errors.New("not now")
		}
		return nil
	})
	for range 2 * maxConns { // silent clients do not keep the administrator out
		c, err := net.Dial("tcp", address)
		require.NoError(t, err)
		defer c.Close()
	}
	k := nodeKeys(t)
	e, _ := errors.AsType[*v1.Error](Adopt(t.Context(), address, newCode(), k))
	require.Equal(t, http.StatusForbidden, e.Status)
	refuses.Store(true)
	require.ErrorContains(t, Adopt(t.Context(), address, s.Code, k), "not now")

	typed, err := ParseCode(" " + strings.ReplaceAll(strings.ToLower(s.Code.String()), "o", "0") + "\r\n")
	require.NoError(t, err)
	require.NoError(t, Adopt(t.Context(), address, typed, k))
	require.Equal(t, k.Secret, (<-got).Secret)
	require.Error(t, Adopt(t.Context(), address, s.Code, nodeKeys(t)), "the code counts once")
}

func TestNobodyElseGetsTheKeys(t *testing.T) {
	s, address, _ := waiting(t, func(*keys.Node, string) error { panic("adopted") })
	relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: address})
	relay.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	for name, answer := range map[string]http.HandlerFunc{
		"relay":  relay.ServeHTTP,
		"mirror": func(w http.ResponseWriter, r *http.Request) { w.Header().Set(proofHeader, r.Header.Get(proofHeader)) },
	} {
		var received atomic.Int64
		other := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			n, _ := io.Copy(io.Discard, r.Body)
			received.Add(n)
			answer(w, r)
		}))
		require.Error(t, Adopt(t.Context(), other.Listener.Addr().String(), s.Code, nodeKeys(t)), name)
		other.Close()
		require.Zero(t, received.Load(), name)
	}
}

func TestALockedNodeGetsItsKeyAndNoOthers(t *testing.T) {
	var got []Unlock
	s, err := NewLockedServer(Locked{Node: "node2", Why: "another TPM", Recovery: []byte("encrypted")}, func(u Unlock, _ string) error {
		got = append(got, u)
		if !u.WithoutTPM {
			return errors.New("there is no TPM")
		}
		return nil
	})
	require.NoError(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		_, err := s.Serve(l)
		served <- err
	}()
	ctx, address := t.Context(), l.Addr().String()
	decrypt := func(recovery []byte) ([]byte, error) { return append([]byte("key of "), recovery...), nil }

	locked, err := Check(ctx, address, newCode())
	require.Error(t, err)
	require.Nil(t, locked, "it tells nothing without the code")
	locked, err = Check(ctx, address, s.Code)
	require.NoError(t, err)
	require.Equal(t, "node2", locked.Node)
	require.ErrorContains(t, Adopt(ctx, address, s.Code, nodeKeys(t)), "waits for the key of its boot disk")
	require.ErrorContains(t, SendKey(ctx, address, s.Code, false, decrypt), "there is no TPM")
	require.NoError(t, SendKey(ctx, address, s.Code, true, decrypt))
	require.NoError(t, <-served)
	require.Equal(t, []Unlock{{Key: []byte("key of encrypted")}, {Key: []byte("key of encrypted"), WithoutTPM: true}}, got)
}
