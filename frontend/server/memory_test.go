package server_test

import (
	"bytes"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node/admission"
	"ringo/node/store"
)

// TestHostMemoryIsShown: each owner has its row, and gives back what it has taken.
func TestHostMemoryIsShown(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.As("ann")
	show := func() (n v1.Node) {
		require.NoError(t, c.Do(t.Context(), http.MethodGet, "/v1/node", "", nil, &n))
		return n
	}
	before := show().HostMemory
	require.NotZero(t, before.Pools)
	require.NotZero(t, before.API)
	require.Equal(t, before.Used, before.VMs+before.Pools+before.Network+before.API+before.Other)
	require.NoError(t, c.Upload(t.Context(), "main/data", bytes.NewReader(make([]byte, mib)), mib, func(_, _ uint64) {}))
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms/demo/start", store.Any, nil, nil))
	require.Greater(t, show().HostMemory.VMs, before.VMs+mib)

	b, _ := s.login("ann", s.Passwords["ann"])
	_, text, _ := s.ask(b, http.MethodGet, "/metrics", "")
	for _, row := range []string{`ringo_host_memory_limit_bytes`, `ringo_gc_cycles_total`, `ringo_host_memory_bytes\{owner="api"\}`, `ringo_vm_host_memory_bytes\{vm="demo"\}`, `ringo_pool_host_memory_bytes\{pool="main"\}`} {
		require.Regexp(t, `(?m)^`+row+` [1-9]`, text)
	}
	eventually(t, "the upload's memory is back", func() bool { return show().HostMemory.API < mib })
}

// TestShortOfHostMemory: the node says so, refuses new work, and can still be told to stop a VM.
func TestShortOfHostMemory(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.As("ann")
	do := func(c *client.Client, method, path string, out any) error {
		return c.Do(t.Context(), method, path, store.Any, nil, out)
	}
	require.NoError(t, do(c, http.MethodPost, "/v1/vms/other/start", nil))
	m := s.Node.Memory.Usage().Heap
	s.Node.Memory.Account(admission.Pools).Force(m.Limit - m.Used + mib)

	var n v1.Node
	require.NoError(t, do(c, http.MethodGet, "/v1/node", &n))
	require.Contains(t, n.Health.Problems, "Ringo's own memory is near its limit, so the node takes no new work; stop a VM or migrate one away")
	e := refused(t, http.StatusConflict, do(c, http.MethodPost, "/v1/vms/demo/start", nil))
	require.Contains(t, e.Found, "VM demo cannot start: Ringo itself uses")
	require.ErrorIs(t, s.Node.Editor.Define("new", []byte("name: new\nmemory: 2M\nkernel: talk\n"), ""), admission.ErrNoMemory)
	e = refused(t, http.StatusServiceUnavailable, c.Do(t.Context(), http.MethodPost, "/v1/uploads", "", v1.NewUpload{Volume: "main/x", Size: mib}, nil))
	require.Contains(t, e.Found, "not enough memory")
	refused(t, http.StatusServiceUnavailable, c.Send(t.Context(), http.MethodPost, "/v1/node/update", bytes.NewReader(make([]byte, 4096)), 4096, nil))

	var last *client.Client
	var err error
	served := 0
	for ; err == nil && served < 40; served++ {
		last = s.As("ann")
		err = do(last, http.MethodGet, "/v1/node", &n)
	}
	require.Contains(t, refused(t, http.StatusServiceUnavailable, err).Found, "another connection")
	require.InDelta(t, 32, served, 1)
	last.Close()

	require.NoError(t, do(c, http.MethodPost, "/v1/vms/other/stop", nil))
	require.NoError(t, do(last, http.MethodGet, "/v1/node", &n))
	require.Empty(t, n.Health.Problems)
}
