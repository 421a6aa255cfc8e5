package main

import (
	"testing"

	"ringo/frontend/server/servertest"
)

func TestMistakesGetAHint(t *testing.T) {
	at(t, servertest.New(t), "ann")
	refusedWith(t, exitUsage, "ringoctl node show --on node2", "node", "show", "node2")
	refusedWith(t, exitUsage, "unknown flag: --dryrun; did you mean --dry-run?", "cluster", "finalize", "--dryrun")
	refusedWith(t, exitUsage, "did you mean --output?", "vm", "list", "--outptu", "json")
	refusedWith(t, exitFailed, "900000 TiB: a volume of this pool has at most 4 TiB", "volume", "create", "main/huge", "900000T")
}
