package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target/targettest"
)

// TestFailedReplaceChangesNothing lets the target vanish at each request of a restore.
func TestFailedReplaceChangesNothing(t *testing.T) {
	s, bucket, _ := backedUpDemo(t)
	volumes, text := ok(t, "volume", "list"), textOf(t, s, "demo")
	for step := 1; ; step++ {
		bucket.SetFaults(targettest.Faults{FailAt: step, Crash: true})
		if first(call("backup", "restore", "--target", "offsite", "demo", "--replace")) == exitOK {
			require.Greater(t, step, 4)
			break
		}
		require.Equal(t, volumes, ok(t, "volume", "list"), "step %d", step)
		require.Equal(t, text, textOf(t, s, "demo"), "step %d", step)
	}
	requireContent(t, someDisk, "main/data-2")
}

func TestBackupsOutlastTheirVMsName(t *testing.T) {
	backedUpDemo(t)
	old := backupsOfDemo(t)
	ok(t, "vm", "rename", "demo", "former")
	ok(t, "vm", "create", "-f", write(t, "{name: demo, memory: 8M, kernel: talk}"))
	for range 3 {
		ok(t, "backup", "run", "nightly", "demo")
	}
	require.Len(t, backupsOfDemo(t), 3)
	require.Subset(t, backupsOfDemo(t), old)
	ok(t, "backup", "restore", "--target", "offsite", old[0], "copy")
	requireContent(t, someDisk, "main/copy-data")
}
