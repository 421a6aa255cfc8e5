package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestProtectedVMKeepsWhatItHas(t *testing.T) { onFakeClock(t, testProtectedVMKeepsWhatItHas) }

func testProtectedVMKeepsWhatItHas(t *testing.T) {
	s := clustered(t, install(t), "a")
	s.FormCluster()
	lan := v1.DefinedNIC{Network: "lan"}
	d := v1.Definition{Name: "web", Memory: 8 * mib, Kernel: "talk", NICs: []v1.DefinedNIC{lan}}
	nics := func(method, path string, in any) []v1.DefinedNIC {
		var v v1.VM
		require.NoError(t, s.do(method, path, in, &v))
		return v.Definition.NICs
	}
	first := nics(http.MethodPost, "/v1/vms", d)
	require.NotEmpty(t, first[0].MAC)
	s.runTask("/v1/vms/web/snapshots", v1.NewSnapshot{Name: "before"})
	require.Equal(t, first, nics(http.MethodPost, "/v1/vms/web/protect", v1.Protect{}))

	d.NICs = append(d.NICs, lan)
	both := nics(http.MethodPut, "/v1/vms/web", d)
	require.Equal(t, first[0], both[0])
	require.NotEmpty(t, both[1].MAC)

	whole := fetch[v1.Settings](t, s.As("ann"), "/v1/settings")
	entry := "vms:\n- {name: web, kernel: talk, memory: 10M, nics: [{network: lan}, {network: lan}]}\n"
	next := v1.NewSettings{Text: strings.Replace(whole.Text, "vms:\n", entry, 1)}
	var changes []v1.SettingsChange
	require.NoError(t, s.do(http.MethodPost, "/v1/settings/check", next, &changes))
	require.Equal(t, []v1.SettingsChange{{Action: "change", Key: "vms", Name: "web"}}, changes)
	require.NoError(t, s.do(http.MethodPut, "/v1/settings", next, nil))
	require.NoError(t, s.do(http.MethodPost, "/v1/settings/check", next, &changes))
	require.Empty(t, changes)

	require.Equal(t, both, nics(http.MethodPost, "/v1/vms/web/unprotect", nil))
	snapshots, err := s.Node.Snapshots.List("web")
	require.NoError(t, err)
	require.Len(t, snapshots, 1)
}
