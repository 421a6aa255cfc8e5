package console

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
	"ringo/node/store"
)

// TestSnapshotLosses is no session file: these commands also log, before or after their result.
func TestSnapshotLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, err := nodetest.NewMachine(t, memoryOfNode).NewNode(t,
			"pools: [{name: main, device: sda}]\nvms: [{name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}]}]")
		require.ErrorContains(t, err, "pool create main")
		r := newRig(t, n)
		r.step("start")
		run := func(command string) string {
			r.step("type " + command + `\r`)
			return r.take()
		}
		const final = "\r\n  this cannot be undone\r\n"
		run("pool create main")
		run("volume create main/web 1M")
		require.Contains(t, run("snapshot create web first"), "web: snapshot first was made")
		r.step("sleep 1m")
		require.Contains(t, run("snapshot revert web first"), "since 2000-01-01 00:00:00 are lost"+final)
		require.Contains(t, run("snapshot delete web first"), "reverted to 2000-01-01 00:00:00"+final)
		run("snapshot create web second")

		for command, success := range map[string]string{
			"snapshot revert web first": "reverted to", "snapshot delete web first": "was deleted", "snapshot create web second": "was made",
		} {
			out := run(command)
			require.Regexp(t, "no such snapshot|already has a snapshot", out)
			require.NotContains(t, out, success, command)
		}
		require.Contains(t, run("volume delete main/web@second"), "ringoctl snapshot delete web second")
		require.NoError(t, n.Editor.Delete("web", store.Any))
		require.Contains(t, run("volume delete main/web@second"), "it had 1M and took 0"+final)
	})
}
