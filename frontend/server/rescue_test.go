package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/node/admission"
	"ringo/node/store"
)

// TestShortageKeepsNoOperatorOut: neither earlier connections nor viewers' connections take the place
// of one that stops a VM.
func TestShortageKeepsNoOperatorOut(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	connect := func(user, method, path string) error {
		return s.As(user).Do(t.Context(), method, path, store.Any, nil, new(any))
	}
	require.NoError(t, connect("oli", http.MethodPost, "/v1/vms/other/start"))
	for range 32 {
		require.NoError(t, connect("oli", http.MethodGet, "/v1/vms"))
	}
	m := s.Node.Memory.Usage().Heap
	s.Node.Memory.Account(admission.Pools).Force(m.Limit - m.Used + mib)
	for range 32 {
		_ = connect("vic", http.MethodGet, "/v1/vms")
	}
	refused(t, http.StatusServiceUnavailable, connect("vic", http.MethodGet, "/v1/vms"))
	require.NoError(t, connect("oli", http.MethodPost, "/v1/vms/other/stop"))
}
