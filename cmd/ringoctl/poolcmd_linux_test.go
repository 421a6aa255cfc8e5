package main

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// onRack makes a cluster with storage for cluster pools the one that ringoctl talks to.
func onRack(t *testing.T, i *servertest.Installation, nodes ...string) *servertest.Rack {
	r := i.NewRack()
	useKeyFolder(t, i.Keys)
	ok(t, "context", "set", nodes[0], r.AddCluster(i, nodes...)[0].Address)
	return r
}

func TestClusterPoolCommands(t *testing.T) {
	r := onRack(t, servertest.Install(t), "a", "b")
	require.Equal(t, exitUsage, first(call("pool", "create", "tank", "--copies", "2")))
	require.Equal(t, exitUsage, first(call("pool", "create", "tank", "east/1", "--copies", "0")))
	require.Equal(t, exitUsage, first(call("pool", "add", "tank")))
	for want, args := range map[string][]string{
		"--copies: want 1 to 3, not 4":     {"pool", "create", "tank", "east/1", "--copies", "4"},
		"name the disks or LUNs":           {"pool", "create", "tank"},
		`"u" is no volume; give POOL/NAME`: {"volume", "resize", "u", "1M"},
		"SIZE must be above 0":             {"volume", "resize", "main/u", "0"},
	} {
		_, _, complaint := call(args...)
		require.Contains(t, complaint, want)
	}
	require.Equal(t, exitAbsent, first(call("pool", "show", "tank")))
	require.Contains(t, ok(t, "pool", "create", "tank", "east/1", "b:data"), "copies of new volumes: 2")
	require.Equal(t, "tank: has a:data now\n", ok(t, "pool", "add", "tank", "a:data"))
	ok(t, "pool", "remove", "tank", "a:data")
	require.Regexp(t, `REMARK +KIND +COPIES +DEGRADED +NODE\nmain .* local +- +- +a\ntank +b:data,east/1 .* cluster +2 +0 +-\nmain .* local +- +- +b\n`, ok(t, "pool", "list"))

	ok(t, "volume", "upload", write(t, strings.Repeat("base", 1<<18)), "tank/base")
	require.Regexp(t, `LUN b:data .*\n  from a +via b\n  from b +direct\nLUN east/1 .*site east\n  from a +direct; paths: .* active\n`, ok(t, "pool", "show", "tank"))
	code, shown := onTerminal(t, "\n", "volume", "template", "tank/base")
	require.Equal(t, exitFailed, code)
	require.Contains(t, shown, "cannot be undone")
	require.NotContains(t, ok(t, "volume", "show", "tank/base"), "template")
	ok(t, "volume", "template", "tank/base")
	ok(t, "volume", "clone", "tank/base", "tank/linked")
	ok(t, "volume", "clone", "tank/base", "tank/whole", "--full")
	ok(t, "volume", "create", "tank/one", "1M", "--copies", "1")
	require.Regexp(t, `tank/base .* 2/2 +template +-\ntank/linked .* 2/2 +linked clone of tank/base +-\ntank/one .* 1/1 +- +-\ntank/whole .* 2/2 +- +-\n`, ok(t, "volume", "list"))
	require.Equal(t, exitUsage, first(call("volume", "copies", "tank/one", "two")))
	ok(t, "volume", "copies", "tank/one", "2")
	require.Regexp(t, `copies +\d/2`, ok(t, "volume", "show", "tank/one"))
	require.Contains(t, ok(t, "__complete", "pool", "show", "t"), "tank\n")
	refused(t, "has no stale copy", "volume", "salvage", "tank/whole", "tank/saved")

	require.Contains(t, ok(t, "pool", "check", "tank", "--data"), "4 volumes checked, 0 problems")
	require.NoError(t, r.Targets["east"].Unit.View(func(data []byte) error {
		data[bytes.Index(data, []byte("basebasebase"))]++
		return nil
	}))
	code, out, _ := call("pool", "check", "tank", "--data")
	require.Equal(t, exitFailed, code)
	require.Contains(t, out, "\nvolume ")

	require.Equal(t, exitConflict, first(call("pool", "delete", "tank")))
	for _, name := range []string{"one", "whole", "linked", "base"} {
		ok(t, "volume", "delete", "tank/"+name)
	}
	code, shown = onTerminal(t, "n\n", "pool", "delete", "tank")
	require.Equal(t, exitFailed, code)
	require.Contains(t, shown, "with the volumes in its trash")
	ok(t, "pool", "delete", "tank")
	require.Contains(t, ok(t, "pool", "adopt", "again", "east/1", "--force"), "again: adopted")
}

func TestOnlyCopyNeedsForce(t *testing.T) {
	onRack(t, servertest.Install(t), "a")
	ok(t, "pool", "create", "tank", "a:data")
	ok(t, "volume", "create", "tank/x", "1M")
	for _, args := range [][]string{{"node", "drain", "--check"}, {"node", "restart"}, {"node", "poweroff"}} {
		refusedWith(t, exitConflict, "only current copy of tank/x", args...)
	}
	require.Contains(t, ok(t, "node", "drain", "--check", "--force"), "warning: ")
	ok(t, "task", "cancel", regexp.MustCompile(`task cancel (\w+)`).FindStringSubmatch(ok(t, "node", "poweroff", "--force"))[1])
}

func TestSiteCommands(t *testing.T) {
	i := servertest.Install(t)
	i.Sites = map[string]string{"a": "east"}
	onRack(t, i, "a")
	require.Equal(t, exitUsage, first(call("cluster", "prefer-site")))
	require.Equal(t, exitUsage, first(call("cluster", "prefer-site", "east", "--none")))
	require.Eventually(t, func() bool { return first(call("cluster", "prefer-site", "east")) == exitOK }, time.Minute, 50*time.Millisecond, "once the node has announced its site")
	require.Equal(t, exitConflict, first(call("cluster", "prefer-site", "north")))
	require.Regexp(t, `(?m)^east +yes `, ok(t, "cluster", "show"))
	ok(t, "cluster", "prefer-site", "--none")
	require.Contains(t, ok(t, "cluster", "show", "-o", "json"), `"site": "east"`)
	require.NotContains(t, ok(t, "cluster", "show", "-o", "json"), "preferred-site")

	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk}"))
	require.Equal(t, exitConflict, first(call("vm", "protect", "db", "--site", "north")))
	ok(t, "vm", "protect", "db", "--site", "east")
	var c v1.Cluster
	require.NoError(t, json.Unmarshal([]byte(ok(t, "cluster", "show", "-o", "json")), &c))
	require.Equal(t, []string{"db", "east"}, []string{c.VMs[0].Name, c.VMs[0].Site})
}
