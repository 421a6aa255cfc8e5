package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestProtectNeedsStoredSettings: a node without node.state has the VMs of its bundle again
// after a restart, so it gives none of them to the cluster.
func TestProtectNeedsStoredSettings(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.Stateless = true
		a := clustered(t, i, "a")
		a.FormCluster()
		e := refused(t, http.StatusConflict, a.do(http.MethodPost, "/v1/vms/other/protect", v1.Protect{}, nil))
		require.Contains(t, e.Found, "node: {state: DEVICE}")
		require.Empty(t, a.vm("other").Name)
	})
}
