package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestSites(t *testing.T) { onFakeClock(t, testSites) }

func testSites(t *testing.T) {
	i := install(t)
	i.Sites = map[string]string{"a": "east", "b": "east", "c": "west", "d": "west"}
	a := clustered(t, i, "a")
	a.FormCluster(i.AddMember("b"), i.AddMember("c"), i.AddMember("d"))
	cluster := a.As("ann").Cluster()
	await := func(site string) (x v1.Cluster) {
		eventually(t, site+" leads, has the majority, and is warned of", func() bool {
			var err error
			x, err = cluster.Get(t.Context())
			require.NoError(t, err)
			there := slices.DeleteFunc(slices.Clone(x.Members), func(m v1.Member) bool { return m.Site != site || !m.Votes })
			return len(there) == 2 && (there[0].Leads || there[1].Leads) &&
				strings.Contains(strings.Join(there[0].Health.Problems, " "), "if site "+site+" is lost, the cluster loses quorum")
		})
		return x
	}
	require.Empty(t, await("east").PreferredSite)
	time.Sleep(time.Second) // until the last node has announced its site
	require.Contains(t, refused(t, http.StatusConflict, cluster.PreferSite(t.Context(), "north")).Found, "no node has it as node.site")
	require.NoError(t, cluster.PreferSite(t.Context(), "west"))
	require.Equal(t, "west", await("west").PreferredSite)

	require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "db", Memory: 8 << 20, Kernel: "talk"}, nil))
	refused(t, http.StatusConflict, a.do(http.MethodPost, "/v1/vms/db/protect", v1.Protect{Site: "north"}, nil))
	require.NoError(t, a.do(http.MethodPost, "/v1/vms/db/protect", v1.Protect{Site: "west"}, nil))
	a.act("db", "start")
	on := func(node string) {
		eventually(t, "db runs on "+node, func() bool {
			v := a.vm("db")
			return v.Node == node && v.State == v1.StateRunning && v.Site == "west"
		})
	}
	on("c")
	require.NoError(t, a.do(http.MethodPost, "/v1/nodes/c/cluster/drain", v1.Drain{}, nil))
	on("d")
	require.NoError(t, a.do(http.MethodPost, "/v1/nodes/d/cluster/drain", v1.Drain{}, nil))
	on("a")
	require.NoError(t, a.do(http.MethodPost, "/v1/nodes/c/cluster/resume", nil, nil))
	eventually(t, "its return is proposed", func() bool {
		b := fetch[v1.Balance](t, a.As("ann"), "/v1/cluster/balance")
		return slices.Contains(b.Moves, v1.BalanceMove{VM: "db", From: "a", To: "c"})
	})
}
