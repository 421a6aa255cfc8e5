package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/nodecmd"
	"ringo/frontend/server/servertest"
)

func TestDynamicMemoryIsShown(t *testing.T) {
	i := servertest.Install(t)
	i.WithSwap(200<<20, 514<<20, false)
	i.More = servertest.DynamicVM("dyn")
	at(t, i.Add(servertest.Name), "oli")
	ok(t, "vm", "start", "dyn")
	require.Regexp(t, `(?s)guest memory +256M\n.*swapped +0B\ndemand .*backing +64M reserved, 256M of swap, 0B unbacked`, ok(t, "vm", "show", "dyn"))
	require.NotContains(t, ok(t, "vm", "show", "other"), "demand")
	require.Regexp(t, `(?s)dynamic VMs +have .*\nswap +512M, 256M free`, ok(t, "node", "show"))
}

func TestTopHasMoreColumnsOnlyForDynamicVMs(t *testing.T) {
	l := v1.Loads{VMs: map[string]v1.Load{"fixed": {}}}
	top := func() string {
		var b strings.Builder
		require.NoError(t, cli.WriteTable(&b, func(row func(...any)) { nodecmd.LoadRows(&l, row) }))
		return b.String()
	}
	require.Contains(t, top(), "SENT/S  IOPS  LATENCY\n")
	l.Node.Dynamic = &v1.DynamicMemory{Assigned: 1, Demand: 2, Ballooned: 3, Compressed: 4, Shared: 5, Swapped: 6}
	require.Regexp(t, `SENT/S +ASSIGNED +DEMAND +BALLOONED +COMPRESSED +SHARED +SWAPPED +IOPS +LATENCY\nfixed.* - +0 +0.00 ms\nall.* 1B +2B +3B +4B +5B +6B +0 `, top())
}

func TestClusterSetFailover(t *testing.T) {
	i := servertest.Install(t)
	at(t, i.AddMember(servertest.Name), "ann")
	ok(t, "cluster", "create", "office")
	ok(t, "vm", "protect", "other")
	require.Equal(t, exitUsage, first(call("cluster", "set")))
	require.Equal(t, exitUsage, first(call("cluster", "set", "--failover", "2")))
	require.Equal(t, "the cluster reserves failover capacity for one node\n", ok(t, "cluster", "set", "--failover", "1"))
	refusedWith(t, exitConflict, "cluster set --failover 0", "vm", "start", "other")
	ok(t, "cluster", "set", "--failover", "0")
	ok(t, "vm", "start", "other")
	ok(t, "cluster", "set", "--failover", "1")
	require.Contains(t, ok(t, "cluster", "show"), "the cluster lacks failover capacity: after the loss of node web, the HA VM other would find no node")
}
