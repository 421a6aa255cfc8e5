package main

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestRecoveryFromALostMajority(t *testing.T) {
	tier.Long(t)
	i := servertest.Install(t)
	nodes := i.NewRack().AddCluster(i, servertest.Name, "two", "gone1", "gone2", "gone3")
	at(t, nodes[0], "ann")
	define := func(name, rest string, on ...string) {
		succeeds(t, append([]string{"vm", "create", "-f", write(t, "name: "+name+"\nmemory: 8M\nkernel: talk\n"+rest)}, on...)...)
	}
	succeeds(t, "pool", "create", "tank", "east/1")
	succeeds(t, "pool", "create", "theirs", "gone1:data", "gone2:data")
	for _, volume := range []string{"tank/db", "tank/files", "theirs/scratch"} {
		succeeds(t, "volume", "create", volume, "1M")
	}
	define("db", "disks: [{volume: tank/db}]")
	succeeds(t, "vm", "protect", "db", "--priority", "7", "--nodes", "two,gone1")
	define("raw", "disks: [{san: west/1}]")
	succeeds(t, "vm", "protect", "raw")
	define("files", "disks: [{volume: tank/files}]", "--on", "gone1")
	succeeds(t, "vm", "start", "db")
	succeeds(t, "vm", "start", "raw")
	refusedWith(t, exitFailed, "the cluster has its majority", "cluster", "recover", "--yes")

	for _, n := range nodes[2:] {
		n.Fail()
	}
	require.Eventually(t, func() bool { return first(call("cluster", "recover", "--dry-run")) == exitOK }, time.Minute, time.Second)
	code, said, _ := call("cluster", "recover")
	require.NotEqual(t, exitOK, code, "nobody has said yes")
	require.Contains(t, said, "gets the nodes: two, web\n")
	require.Contains(t, said, "again, stopped: db, raw, files\n")
	require.Contains(t, said, "lost: the members: gone1, gone2, gone3\nlost: the pools: theirs\n")
	require.Contains(t, said, "copy of the volumes: theirs/scratch\n")

	dir := filepath.Join(t.TempDir(), "saved")
	require.Contains(t, succeeds(t, "cluster", "recover", "--yes", "--into", dir), "recovered")
	require.FileExists(t, filepath.Join(dir, "vm-db.yaml"))
	require.Len(t, nodes[0].Cluster(t).Members, 2)
	rules, err := nodes[0].As("ann").VMs().Protection(t.Context(), "db")
	require.NoError(t, err)
	require.Equal(t, []any{7, []string{"two"}}, []any{rules.Priority, rules.Nodes.List()})
	for _, name := range []string{"db", "raw", "files"} {
		succeeds(t, "vm", "start", name)
		require.Eventually(t, func() bool {
			v, err := nodes[0].As("ann").VMs().Get(t.Context(), name)
			return err == nil && v.State == v1.StateRunning
		}, 20*time.Second, 100*time.Millisecond, name)
	}
}
