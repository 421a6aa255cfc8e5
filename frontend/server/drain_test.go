package server_test

import (
	"maps"
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
)

// threeMembers makes a cluster of the nodes a, b and c.
func threeMembers(t *testing.T, i *servertest.Installation, change ...func(*server.Config)) map[string]*site {
	all := map[string]*site{}
	for _, name := range []string{"a", "b", "c"} {
		all[name] = clustered(t, i, name, change...)
	}
	require.NoError(t, all["a"].do(http.MethodPost, "/v1/cluster", v1.NewCluster{Name: "office"}, nil))
	for _, name := range []string{"b", "c"} {
		require.NoError(t, all[name].do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: all["a"].Address}, nil))
	}
	eventually(t, "all are ready", func() bool {
		members := all["a"].Cluster(t).Members
		return len(members) == 3 && !slices.ContainsFunc(members, func(m v1.Member) bool { return !m.Votes || m.Health.NotReady })
	})
	return all
}

// TestDrainKeepsAntiAffinity although the other VM of the group is on the node with most free memory.
func TestDrainKeepsAntiAffinity(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := threeMembers(t, install(t))
		a := all["a"]
		for _, name := range []string{"db1", "db2"} {
			require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 8 * mib, Kernel: "talk"}, nil))
			require.NoError(t, a.do(http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{Apart: "db"}, nil))
			require.NoError(t, a.do(http.MethodPost, "/v1/vms/"+name+"/start", nil, nil))
			eventually(t, "it runs", func() bool { return a.vm(name).State == v1.StateRunning })
		}
		source := all[a.vm("db1").Node]
		delete(all, source.Name)
		delete(all, a.vm("db2").Node)
		require.Len(t, all, 1)
		third := slices.Collect(maps.Values(all))[0]
		require.NoError(t, third.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "ballast", Memory: 24 * mib, Kernel: "talk"}, nil))
		require.NoError(t, third.do(http.MethodPost, "/v1/vms/ballast/start", nil, nil))

		var drain v1.Task
		require.NoError(t, source.do(http.MethodPost, "/v1/cluster/drain", v1.Drain{}, &drain))
		require.NoError(t, source.As("ann").Wait(t.Context(), drain.ID, nil))
		eventually(t, "it has left", func() bool { return a.vm("db1").Node != source.Name })
		require.Equal(t, third.Name, a.vm("db1").Node)
	})
}

// TestNodeWithoutLeaseIsNotReady, which keeps a drain away from it.
func TestNodeWithoutLeaseIsNotReady(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		health := func(s *site) v1.Health {
			n, err := client.Get[v1.Node](t.Context(), s.As("vic"), "/v1/node")
			require.NoError(t, err)
			return n.Health
		}
		i := install(t)
		require.False(t, health(clustered(t, i, "alone")).NotReady)
		all := threeMembers(t, i)
		require.NoError(t, all["b"].Node.Close())
		require.NoError(t, all["c"].Node.Close())
		eventually(t, "the lease ends", func() bool { return health(all["a"]).NotReady })
		require.Empty(t, health(all["a"]).Cluster, "it is too early for a problem")
	})
}
