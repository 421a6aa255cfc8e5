package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/ram"
)

func TestEvacuateFailAndReplace(t *testing.T) {
	onRack(t, servertest.Install(t), "a", "b")
	ok(t, "pool", "create", "tank", "east/1", "b:data")
	ok(t, "volume", "upload", write(t, strings.Repeat("base", 1<<18)), "tank/base")
	require.Equal(t, exitUsage, first(call("pool", "evacuate", "tank")))
	require.Equal(t, exitAbsent, first(call("pool", "fail", "tank", "b:none")))
	refused(t, "needs 2 places for its copies", "pool", "evacuate", "tank", "east")
	refused(t, "all disks and LUNs of pool tank answer", "pool", "rebuild", "tank")
	refused(t, "only current copy of volume base", "pool", "fail", "tank", "east", "b")

	require.Regexp(t, `^b:data: failed; .* left to copy; stalled: volume base needs 2 places`, ok(t, "pool", "fail", "tank", "b:data"))
	refusedWith(t, exitConflict, "its copies wait", "pool", "fail", "tank", "b:data", "--wait")
	require.Regexp(t, `LUN b:data .*\n  state +failed`, ok(t, "pool", "show", "tank"))
	require.Equal(t, "b:data: active\n", ok(t, "pool", "activate", "tank", "b:data"))

	require.Equal(t, "b:data: it has left the pool\n", ok(t, "pool", "replace", "tank", "b:data", "a:data", "--wait"))
	ok(t, "pool", "add", "tank", "west/1")
	require.Equal(t, "east/1: evacuated; it has no copies, and can be removed\n", ok(t, "pool", "evacuate", "tank", "east", "--wait"))
	ok(t, "pool", "remove", "tank", "east/1")
	require.Regexp(t, `copies +2/2\ncopy on a:data +current\ncopy on west/1 +current`, ok(t, "volume", "show", "tank/base"))
}

func TestReplaceInALocalPool(t *testing.T) {
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		for _, name := range []string{"one", "two", "three"} {
			h.Disks = append(h.Disks, hostdisk.Disk{Name: name, Driver: "ram", Disk: ram.NewBytes(make([]byte, 32<<20), false)})
		}
	}
	at(t, i.AddMember(servertest.Name), "ann")
	refusedWith(t, exitAbsent, "no such device: /dev/one; there are", "pool", "create", "tank", "/dev/one", "/dev/two")
	refusedWith(t, exitAbsent, "no such device: one,two; there are", "pool", "create", "tank", "one,two", "--copies", "2")
	ok(t, "pool", "create", "tank", "one", "two", "--copies", "2")
	refusedWith(t, exitAbsent, "three: not found in pool tank, which has: one, two", "pool", "replace", "tank", "three")
	ok(t, "volume", "upload", write(t, strings.Repeat("base", 1<<18)), "tank/base")
	refused(t, "only disk one would be left", "pool", "evacuate", "tank", "two")
	refused(t, "name the successor", "pool", "replace", "tank", "two")
	ok(t, "pool", "fail", "tank", "two")
	require.Equal(t, "two: it has left the pool\n", ok(t, "pool", "replace", "tank", "two", "three", "--wait"))
	require.Regexp(t, `copy on one +current\ncopy on three +current`, ok(t, "volume", "show", "tank/base"))
	ok(t, "pool", "replace", "tank", "one", "two", "--erase", "--wait")
	require.Regexp(t, `copy on three +current\ncopy on two +current`, ok(t, "volume", "show", "tank/base"))
}

func TestDiskHealth(t *testing.T) {
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: nodetest.WornDisk{Disk: ram.NewBytes(make([]byte, 1<<20), false)}})
	}
	at(t, i.Add(servertest.Name), "oli")
	require.Eventually(t, func() bool {
		_, out, _ := call("disk", "health")
		return strings.Contains(out, "warning") && strings.Contains(out, "2ms")
	}, time.Minute, 10*time.Millisecond)
	require.Regexp(t, `sdb +- +warning +41 C +93% +30000 +2ms +3 `, ok(t, "disk", "health"))
	require.Regexp(t, `findings +93 % of its rated endurance is used\ntemperature-celsius +41 \(attribute 194, normalized 59, worst 48\)`, ok(t, "disk", "health", "sdb"))
	require.Contains(t, ok(t, "disk", "health", "sda"), "the disk has given no data")
	require.Equal(t, exitAbsent, first(call("disk", "health", "sdx")))
}
