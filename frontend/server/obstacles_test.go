package server_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestObstacles: any node says whether a VM can move to another one, and nothing moves.
func TestObstacles(t *testing.T) { onFakeClock(t, testObstacles) }

func testObstacles(t *testing.T) {
	a, b := twoMembers(t, install(t))
	a.runHAVM("web", 8*mib, v1.Protect{})
	from, to, away := a.vm("web").Node, b, a
	if from == "b" {
		to, away = a, b
	}
	const path = "/v1/vms/web/obstacles?to="
	var found []string
	for _, s := range []*site{a, b} {
		require.NoError(t, s.do(http.MethodGet, path+to.Name, nil, &found))
		require.Equal(t, []string{}, found)
	}
	require.NoError(t, to.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "large", Memory: 60 << 20, Kernel: "talk"}, nil))
	require.NoError(t, to.do(http.MethodPost, "/v1/nodes/"+to.Name+"/vms/large/start", nil, nil))
	require.NoError(t, away.do(http.MethodGet, path+to.Name, nil, &found))
	require.Len(t, found, 1)
	require.Contains(t, found[0], "memory")
	require.Equal(t, from, a.vm("web").Node)
	refused(t, http.StatusNotFound, a.do(http.MethodGet, path+url.QueryEscape("no such node"), nil, nil))
	refused(t, http.StatusForbidden, a.As("vic").Do(t.Context(), http.MethodGet, path+to.Name, "", nil, nil))
	refused(t, http.StatusNotFound, a.do(http.MethodGet, "/v1/vms/none/obstacles?to=b", nil, nil))
}
