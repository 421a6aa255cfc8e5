package vsphere

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/soap"
)

func TestFileOutlastsFaults(t *testing.T) {
	model := simulator.ESX()
	defer model.Remove()
	require.NoError(t, model.Create())
	model.Service.TLS, model.Service.Listen = new(tls.Config), &url.URL{User: url.UserPassword("root", "pw")}
	content := bytes.Repeat([]byte("0123456789"), 1000)
	var fault atomic.Pointer[http.HandlerFunc] // answers the next request
	var lasting atomic.Bool
	model.Service.HandleFunc("/folder/a", func(w http.ResponseWriter, r *http.Request) {
		if f := fault.Load(); f != nil {
			if !lasting.Load() {
				fault.Store(nil)
			}
			(*f)(w, r)
			return
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	})
	server := model.Service.NewServer()
	defer server.Close()
	s, err := Connect(t.Context(), Config{Host: server.URL.Host, User: "root", Password: "pw", Thumbprint: soap.ThumbprintSHA256(server.Certificate()), Retry: time.Millisecond})
	require.NoError(t, err)
	defer s.Close()
	read := func(f http.HandlerFunc) error {
		fault.Store(nil)
		file, err := s.Open(t.Context(), Entry{}, "ds", "a")
		require.NoError(t, err)
		defer file.Close()
		fault.Store(&f)
		got, err := io.ReadAll(io.NewSectionReader(file, 5, file.Size))
		require.True(t, err != nil || bytes.Equal(content[5:], got))
		return err
	}
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	logOut := s.Close

	require.NoError(t, read(status(http.StatusServiceUnavailable)))
	require.ErrorContains(t, read(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(content) }), "does not send the range")
	require.ErrorContains(t, read(status(http.StatusUnauthorized)), "privileges")
	logOut()
	require.NoError(t, read(status(http.StatusUnauthorized)))
	logOut()
	found, err := s.Find(t.Context(), "*VM0")
	require.NoError(t, err)
	logOut()
	_, err = s.Read(t.Context(), found[0])
	require.NoError(t, err)
	lasting.Store(true)
	require.ErrorContains(t, read(status(http.StatusInternalServerError)), "status 500")

	lasting.Store(false)
	s.config.Stall = 300 * time.Millisecond
	require.NoError(t, read(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Range", "bytes 5-9999/10000")
		w.WriteHeader(http.StatusPartialContent)
		_, _ = w.Write(content[5:100])
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
}

// TestScatteredReadsShareAConnection, as the tables and grains of a delta need.
func TestScatteredReadsShareAConnection(t *testing.T) {
	content := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	var ports sync.Map
	s, requests := faultyServer(t, func(w http.ResponseWriter, r *http.Request, _ bool) {
		ports.Store(r.RemoteAddr, true)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	})
	f, err := s.Open(t.Context(), Entry{}, "ds", "a")
	require.NoError(t, err)
	got := make([]byte, 4096)
	for _, at := range []int{4 << 20, 4<<20 + 8192, 4<<20 + 100<<10, 0, 7 << 20, len(content) - len(got)} {
		_, err := f.ReadAt(got, int64(at))
		require.NoError(t, err)
		require.Equal(t, content[at:][:len(got)], got)
	}
	require.EqualValues(t, 1+4, requests.Load())
	all, err := io.ReadAll(io.NewSectionReader(f, 0, f.Size))
	require.NoError(t, err)
	require.True(t, bytes.Equal(content, all))
	require.EqualValues(t, 1+4+4, requests.Load())
	connections := 0
	for range ports.Range {
		connections++
	}
	require.LessOrEqual(t, connections, 3) // a request may come before the last one's connection is free
}
