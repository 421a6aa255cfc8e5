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
	ids := func() map[string]string {
		all := map[string]string{}
		for _, name := range []string{"db", "raw", "files"} {
			v, err := nodes[0].As("ann").VMs().Get(t.Context(), name)
			require.NoError(t, err)
			all[name] = v.ID
		}
		return all
	}
	before := ids()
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
	code, said, warned := call("cluster", "recover", "--yes", "--into", dir)
	require.Equal(t, exitOK, code, warned)
	require.Contains(t, said, "recovered")
	require.NotContains(t, warned, "no quorum")
	require.FileExists(t, filepath.Join(dir, "vm-db.yaml"))
	require.Len(t, nodes[0].Cluster(t).Members, 2)
	require.Equal(t, before, ids())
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

func TestRecoveryOfEncryptedAndPartlyLostPoolsResumes(t *testing.T) {
	tier.Long(t)
	i := servertest.Install(t)
	nodes := i.NewRack().AddCluster(i, servertest.Name, "gone1", "gone2")
	at(t, nodes[0], "ann")
	key, otherKey := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "other")
	succeeds(t, "pool", "create", "vault", "east/1", "--encrypt", "--recovery-key-file", key)
	succeeds(t, "pool", "create", "half", "web:data", "gone1:data")
	succeeds(t, "pool", "create", "theirs", "gone2:data", "--encrypt", "--recovery-key-file", otherKey)
	for name, pool := range map[string]string{"secret": "vault", "mirrored": "half", "lost": "theirs"} {
		succeeds(t, "volume", "create", pool+"/"+name, "1M")
		succeeds(t, "vm", "create", "-f", write(t, "{name: "+name+", memory: 8M, kernel: talk, disks: [{volume: "+pool+"/"+name+"}]}"))
	}
	succeeds(t, "vm", "protect", "secret", "--priority", "7")
	succeeds(t, "vm", "protect", "mirrored", "--nodes", "gone1", "--strict")
	succeeds(t, "vm", "protect", "lost")
	succeeds(t, "vm", "start", "secret")
	vms := nodes[0].As("ann").VMs()
	before, err := vms.Get(t.Context(), "mirrored")
	require.NoError(t, err)
	for _, n := range nodes[1:] {
		n.Fail()
	}
	require.Eventually(t, func() bool { return first(call("cluster", "recover", "--dry-run")) == exitOK }, time.Minute, time.Second)

	dir := filepath.Join(t.TempDir(), "saved")
	refusedWith(t, exitUsage, "the pool vault is encrypted", "cluster", "recover", "--yes", "--into", dir)
	code, said, failure := call("cluster", "recover", "--yes", "--into", dir, "--recovery-key-file", "vault="+otherKey)
	require.NotEqual(t, exitOK, code)
	require.Contains(t, said, "again, stopped: mirrored, secret\n")
	require.Contains(t, said, "lost: the VMs: lost, ")
	require.Contains(t, said, "lost: the strict placement rules of the VMs: mirrored\n")
	require.Contains(t, failure, "--resume "+dir)

	resume := []string{"cluster", "recover", "--resume", dir, "--recovery-key-file", "vault=" + key}
	require.Contains(t, succeeds(t, resume...), "recovered")
	after, err := vms.Get(t.Context(), "mirrored")
	require.NoError(t, err)
	require.Equal(t, []any{before.ID, true}, []any{after.ID, after.Protected})
	rules, err := vms.Protection(t.Context(), "secret")
	require.NoError(t, err)
	require.Equal(t, 7, rules.Priority)
	succeeds(t, "vm", "start", "secret")
	succeeds(t, "vm", "start", "mirrored")
	require.Contains(t, fails(t, resume...), "no unfinished recovery")
}
