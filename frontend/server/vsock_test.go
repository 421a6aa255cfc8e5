package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestConnectRefuses says why there is no way to a program in a guest.
func TestConnectRefuses(t *testing.T) {
	s := newSite(t)
	for _, x := range []struct {
		user, vm string
		port     uint32
		status   int
		do       string
	}{
		{"oli", "demo", 22, http.StatusConflict, "set vsock: true in its definition, and restart it"},
		{"oli", "demo", 0, http.StatusBadRequest, ""},
		{"oli", "none", 22, http.StatusNotFound, ""},
		{"vic", "demo", 22, http.StatusForbidden, ""},
	} {
		_, err := s.As(x.user).Dial(t.Context(), x.vm, x.port)
		e := refused(t, x.status, err)
		require.Contains(t, e.Do, x.do)
	}
}
