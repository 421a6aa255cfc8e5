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

// twoMembers makes a cluster of the nodes a and b.
func twoMembers(t *testing.T, i *servertest.Installation) (a, b *site) {
	a, b = clustered(t, i, "a"), clustered(t, i, "b")
	a.FormCluster(b.Site)
	return a, b
}

// threeMembers makes a cluster of the nodes a, b and c.
func threeMembers(t *testing.T, i *servertest.Installation, change ...func(*server.Config)) map[string]*site {
	all := map[string]*site{}
	for _, name := range []string{"a", "b", "c"} {
		all[name] = clustered(t, i, name, change...)
	}
	all["a"].FormCluster(all["b"].Site, all["c"].Site)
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
			a.runHAVM(name, 8*mib, v1.Protect{Apart: "db"})
		}
		source := all[a.vm("db1").Node]
		delete(all, source.Name)
		delete(all, a.vm("db2").Node)
		require.Len(t, all, 1)
		third := slices.Collect(maps.Values(all))[0]
		require.NoError(t, third.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "ballast", Memory: 24 * mib, Kernel: "talk"}, nil))
		third.act("ballast", "start")

		source.runTask("/v1/cluster/drain", v1.Drain{})
		eventually(t, "it has left", func() bool { return a.vm("db1").Node != source.Name })
		require.Equal(t, third.Name, a.vm("db1").Node)
	})
}

// TestNodeWithoutLeaseIsNotReady, which keeps a drain away from it.
func TestNodeWithoutLeaseIsNotReady(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		health := func(s *site) v1.Health {
			return fetch[v1.Node](t, s.As("vic"), "/v1/node").Health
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

func TestDrainMovesOrNamesEveryVMAndBringsThemBack(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.startDB()
		r.advance(0, 0)
		for _, s := range r.Nodes {
			s.DefineNamesake("router")
		}
		_, err := r.a.VMs().Act(ctx, "router", client.Any, v1.ActionStart)
		require.NoError(t, err)
		drain := func(d v1.Drain) (string, error) { return finish(t, r.a)(r.a.Cluster().Drain(ctx, d)) }

		report, err := drain(v1.Drain{HAOnly: true})
		require.NoError(t, err)
		require.Contains(t, report, "still running here, without HA: db, router")
		report, err = drain(v1.Drain{})
		require.ErrorContains(t, err, "this node has a VM router already")
		require.Regexp(t, "off, and staying here: .*other", report)
		require.Regexp(t, "db: migrated to [bc]", report)
		require.NotContains(t, placements(t, r.Nodes[0]), "db@a:running")

		failback, err := r.a.Cluster().Failback(ctx)
		require.Equal(t, "db: is back", completes(t, r.a)(failback, err))
		failback, err = r.a.Tasks().Get(ctx, failback.ID)
		require.NoError(t, err)
		require.Greater(t, failback.Total, uint64(mib), "the bytes of the VM, and not the number of VMs")
		r.advance(0, 1)
		require.False(t, r.Nodes[0].Cluster(t).Members[0].Away)
		require.Contains(t, completes(t, r.a)(r.a.Cluster().Failback(ctx)), "no VM has left")
	}, "east/1")
}
