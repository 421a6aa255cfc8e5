package server_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// TestClusterOfDynamicVMs runs VMs that are each larger than a node's RAM.
func TestClusterOfDynamicVMs(t *testing.T) { onFakeClock(t, testClusterOfDynamicVMs) }

func testClusterOfDynamicVMs(t *testing.T) {
	const mib = 1 << 20
	i := install(t)
	i.WithSwap(240*mib, 514*mib, false) // RAM for three minimums, swap for two VMs
	var all []*servertest.Site
	for _, name := range []string{"a", "b", "c"} {
		all = append(all, i.AddMember(name))
	}
	a, ctx := &site{all[0], t}, t.Context()
	cluster := a.As("ann").Cluster()
	a.FormCluster(all[1:]...)
	time.Sleep(10 * time.Second)
	require.ErrorContains(t, cluster.SetFailover(ctx, 2), "nodes")
	require.Error(t, a.As("oli").Cluster().SetFailover(ctx, 1))
	require.NoError(t, cluster.SetFailover(ctx, 1))
	start := func(name string) error {
		require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 256 * mib, MemoryMin: 64 * mib, Kernel: "talk"}, nil))
		require.NoError(t, a.do(http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{}, nil))
		time.Sleep(5 * time.Second) // while it was local, it took room
		return a.do(http.MethodPost, "/v1/vms/"+name+"/start", nil, nil)
	}
	for n := range 4 {
		require.NoError(t, start(fmt.Sprint("web", n)))
	}
	require.ErrorContains(t, start("fifth"), "the cluster would lack failover capacity: after the loss of node")
	placed := func() map[string]int {
		time.Sleep(10 * time.Second)
		count := map[string]int{}
		for _, v := range a.Cluster(t).VMs {
			if v.Protected && v.State == v1.StateRunning {
				count[v.Node]++
			}
		}
		return count
	}
	require.Equal(t, map[string]int{"a": 2, "b": 1, "c": 1}, placed())
	require.Empty(t, a.Cluster(t).Shortfall)

	_, err := cluster.Drain(ctx, v1.Drain{})
	require.NoError(t, err)
	require.Equal(t, map[string]int{"b": 2, "c": 2}, placed(), "a drain is not refused")
	require.Contains(t, a.Cluster(t).Shortfall, "2 HA VMs that reserve 512 MiB would find no node")

	require.NoError(t, cluster.Resume(ctx))
	time.Sleep(5 * time.Second)
	b, err := cluster.ProposeBalance(ctx)
	require.NoError(t, err)
	require.Len(t, b.Moves, 1, b.Why)
	require.EqualValues(t, 64*mib, b.Nodes[0].MemoryAfter-b.Nodes[0].MemoryBefore)
}
