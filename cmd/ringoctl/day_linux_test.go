package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/control/backup/repository"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestOrdinaryDay is the twin of the web page's. All commands go to node a, wherever their VMs are.
func TestOrdinaryDay(t *testing.T) {
	tier.Long(t)
	i := servertest.Install(t)
	i.Memory = 256 << 20
	r := i.NewRack()
	r.Serve = servertest.WithTarget(targettest.NewMemory())
	useKeyFolder(t, i.Keys)
	nodes := r.AddCluster(i, "a", "b", "c")
	ok(t, "context", "set", "a", nodes[0].Address)
	run := func(line string) string {
		t.Helper()
		return ok(t, strings.Fields(line)...)
	}
	shows := func(line, pattern string) {
		t.Helper()
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			_, out, _ := call(strings.Fields(line)...)
			require.Regexp(c, pattern, out)
		}, time.Minute, 100*time.Millisecond)
	}
	listed := func(name, state, node string) {
		t.Helper()
		shows("vm list", `(?m)^`+name+` +`+state+` .* `+node+`$`)
	}
	run("pool create tank east/1")
	run("volume create main/debian 1M")
	ok(t, "vm", "create", "-f", write(t, "{name: debian, memory: 8M, kernel: talk, machine: ringo-3, tags: lab, disks: [{volume: main/debian}], nics: [{network: lan}], cdroms: [{}], cloud-init: {}}"))

	// Templates.
	run("vm template debian")
	run("vm create web --from debian --linked --address 10.0.0.11/24 --start")
	run("snapshot create web monday --keep 7d")
	run("vm clone web@monday test --to c")
	listed("test", "stopped", "c")
	require.Regexp(t, `monday`, run("snapshot list"))

	// A VM is a VM.
	run("vm migrate web --to b")
	run("vm migrate test --to b")
	run("vm move-disk web --all --pool tank")
	run("vm protect web")
	listed("web", "running", "b")
	run("snapshot revert web monday")
	run("vm unprotect web")
	require.Regexp(t, `web: migrated to [ac]`, run("--on b node drain"))
	require.Contains(t, run("--on b node resume --failback"), "web: is back")

	// Power.
	run("vm set web cmdline=new delete-protection=true shutdown-timeout=5m")
	require.Contains(t, run("vm list"), "pending")
	run("vm reboot web")
	require.NotContains(t, run("vm list"), "pending")
	run("vm hibernate web")
	shows("vm list", "hibernated")
	run("vm start web")
	run("vm wait web --for running")
	run("vm shutdown web --wait")
	refused(t, "delete-protection", "vm", "delete", "web")
	run("vm set web delete-protection=false")
	run("--on b volume rename main/test main/staging")

	// Delegation.
	key, err := repository.NewKey()
	require.NoError(t, err)
	run("backup target create offsite s3://s3.example.com/bucket --key-file " + write(t, key) + " --secret-file " + write(t, servertest.TargetCredentials))
	run("backup job create nightly --target offsite --tag lab --at 02:00")
	run("user create dana --role own --tag lab --vcpus 3 --memory 64M --space 8M --network lan")
	own := t.TempDir()
	run("user export dana " + own)
	dana := func(line string) string {
		t.Helper()
		return run("--config " + own + " " + line)
	}
	dana("vm create shop --from debian")
	require.Contains(t, dana("user quota"), "3 of 3")
	refused(t, "exceeds the quota", "--config", own, "vm", "create", "more", "--from", "debian")
	run("backup run nightly shop")
	require.Contains(t, dana("vm backups shop"), "offsite")
	dana("vm restore shop")
	refused(t, "add --with-disks", "--config", own, "vm", "delete", "shop")
	dana("vm delete shop --with-disks")
	run("user set dana --disable")
	refused(t, "disabled", "--config", own, "vm", "list")

	// Monitoring, and the loss of a node.
	run("alert rule create filling --pool 1")
	shows("node show", "rule filling")
	require.Contains(t, run("top --once"), "LATENCY")
	nodes[0].AwaitRecord(nodes[1], "web")
	nodes[1].Fail()
	listed("web", "unknown", "b")
	refused(t, "is on node b, which does not answer", "vm", "start", "web")
}
