package clusterpool_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/deterministic"
	"ringo/testkit/tier"
)

// without is an edit of a file below storage, for a build in any of its packages.
func without(file, old, new string) deterministic.Edit {
	return deterministic.Edit{File: "../" + file, Old: old, New: new}
}

const evict = "return registry.Evict(ctx, keys...)"

// rules lists the rules that the interleavings test. Each has an edit that removes it, and the tests that must then fail.
var rules = []struct {
	name  string
	edit  deterministic.Edit
	tests []string // PACKAGE/TEST
}{
	{"a key is preempted before the next owner reads", without("clusterpool/route/close.go", evict, "return nil"),
		[]string{"clusterpool/TestHungNodeWakesWithWritesQueued"}},
	{"no write before the route is committed", without("clusterpool/route/change.go", "c.current, c.began = t, time.Now()\n", "c.current, c.began = t, time.Now()\nc.queue.resume(t, c.number)\n"),
		[]string{"clusterpool/TestFencedNodeReconnectsAndRegisters", "clusterpool/TestTargetRestartsAndForgetsReservations"}},
	{"nothing is repeated before its route is closed", without("clusterpool/route/change.go", "q.doubt == 0 ||", "true ||"),
		[]string{"clusterpool/TestWriteOnDeadPathLandsAfterNewerOne"}},
	{"lost connections are superseded before REGISTER", without("scsi/register.go", "if !due {", "if !due || true {"),
		[]string{"iscsi/TestRegistrySupersedes"}},
	{"a missing key proves nothing", without("clusterpool/route/close.go", evict, "if f, _ := registry.Fences(ctx); !slices.Contains(f.Keys, keys[0]) { return nil }\n"+evict),
		[]string{"clusterpool/TestFencingNodeDiesBetweenPreemptAndReset"}},
	{"only retired keys are named", without("clusterpool/route/close.go", "keys = append(keys, key)", "if keys = append(keys, key); r.Node != c.env.Node { keys = append(keys, key+1) }"),
		[]string{"clusterpool/TestStaleNodePreemptsLate"}},
	{"nobody unregisters", without("scsi/registry.go", "{ return r.d.Close() }", "{\nfor _, s := range r.sessions((*Session).up) { _ = s.register(0) }\nreturn r.d.Close() }"),
		[]string{"clusterpool/TestHolderOfReservationLeaves"}},
	{"commands that a reset has aborted are sent again", without("scsi/registry.go", "case !r.carries(s, t):", "case !r.carries(s, t) || t.request != nil && t.request.Op == block.Write && t.request.Pieces[0][0] == 2:"),
		[]string{"clusterpool/TestResetAbortsOtherNodesCommands"}},
	{"forwarded writes are repeated only when the peer's key is closed", without("catalog/route.go", "return p.Node == r.Via &&", "return false &&"),
		[]string{"clusterpool/TestPeerDiesWithForwardedWrites"}},
	{"a failover waits until the peer has drained", without("clusterpool/route/close.go", " && c.queue.drained(r)", ""),
		[]string{"clusterpool/TestRedirectedNodeDiesAndPeerHoldsWrites"}},
	{"a handover waits for writes in doubt", without("clusterpool/route/port.go", " && q.doubt == 0", ""),
		[]string{"clusterpool/TestMigrationWithWriteUnanswered"}},
	{"a volume with writes in doubt is released undrained", without("clusterpool/owned.go", "return catalog.Update{Release: catalog.Undrained}", "return u"),
		[]string{"clusterpool/TestDeletionWithWriteUnanswered"}},
	{"the next owner labels", without("clusterpool/owned.go", "o.space.labelled = v.Labelled", "if !v.Incomplete { o.space.labelled = v.Length }"),
		[]string{"clusterpool/TestCrashBetweenGrantAndLabel"}},
	{"a marked region is equalized", without("clusterpool/mirror/mirror.go", "if unequal && ", "if false && "),
		[]string{"clusterpool/TestOwnerDiesWithWriteOnOneLeg"}},
	{"a route repeats unflushed writes", without("clusterpool/route/queue.go", "q.loseCache(nil)", ""),
		[]string{"clusterpool/TestLegLosesItsCache", "clusterpool/TestLostCacheIsMadeUpFor"}},
	{"a peer learns of a lost cache", without("clusterpool/route/replay.go", "p.written > q.flushed", "false"),
		[]string{"clusterpool/TestLostCacheIsMadeUpFor"}},
	{"a sweep flushes first", without("clusterpool/mirror/sweep.go", "len(idle) > 0", "false"),
		[]string{"clusterpool/mirror/TestSweepFlushesBeforeItClearsAMark"}},
	{"a new owner flushes first", without("clusterpool/legset.go", "v.Handed && s.manager.isFinal()", "true"),
		[]string{"clusterpool/TestNewOwnerFlushesWhatItHasNotKept"}},
	{"a resync locks its range", without("clusterpool/mirror/resync.go", "m.locks.enqueue(offset, n)", "m.locks.enqueue(1<<60, n)"),
		[]string{"clusterpool/TestResyncOvertakesGuestsWrite"}},
	{"only the owner of the epoch drops a leg", without("catalog/leg.go", "v.OwnedBy(from, r.Epoch) && g != nil && g.Fence == r.Fence", "g != nil"),
		[]string{"clusterpool/TestTwoSitesEachDropTheOthersLeg"}},
	{"a dropped leg is stale", without("catalog/leg.go", "= Stale, s.Clock", "= Current, s.Clock"),
		[]string{"clusterpool/TestLastCurrentLegDiesAndStaleOneReturns"}},
	{"a node that registers reads the header", without("clusterpool/slab/header.go", "case h.Cluster != cluster:", "case false:"),
		[]string{"clusterpool/TestOldClusterLivesDuringAdoption"}},
	{"a leg is marked before its resync", without("clusterpool/stamp.go", "return l.slabs.WriteHeader(h)", "return nil"),
		[]string{"clusterpool/TestAdoptionRefusesAHalfResyncedCopy"}},
	{"equalizing takes the best metadata", without("clusterpool/mirror/resync.go", "m.improve(buffer, offset)", "false"),
		[]string{"clusterpool/TestDamagedMetadataOnOneLeg"}},

	// The simulation has found these two.
	{"a resync labels all that the catalog counts", without("clusterpool/repair.go", "max(r.space.labels(), v.Labelled)", "r.space.labels()"),
		[]string{"clusterpool/TestResyncAfterReturnOfSlabsWasLost"}},
	{"a report does not keep slabs from a write", without("clusterpool/report.go", "now := o.content.describe()\n", "o.updating.Lock()\nnow := o.content.describe()\no.updating.Unlock()\n"),
		[]string{"clusterpool/TestResizeWhileWriteWaitsForSlabs"}},
	{"an embedded volume in a linked clone is blank", without("clusterpool/embed.go", "fillBlank(d, v.Base != 0, fill)", "fillBlank(d, false, fill)"),
		[]string{"clusterpool/TestAVolumeInALinkedCloneHasNoDataOfTheTemplate"}},
	{"a read keeps an embedded volume from no deletion", without("clusterpool/embed.go", "c.reading.Lock()\n\tdefer c.reading.Unlock()\n", ""),
		[]string{"clusterpool/TestAnEmbeddedReadDoesNotFailADeletion"}},
	{"a copy that the catalog has left out is deleted", without("clusterpool/embed.go", "o.withdraw(name, isListed)\n\t}\n\treturn", "}\n\treturn"),
		[]string{"clusterpool/TestAVolumeStaysDeletedAfterItsMoveHasFailed"}},
}

func TestRulesFitTheSource(t *testing.T) {
	for _, r := range rules {
		text, err := os.ReadFile(r.edit.File)
		require.NoError(t, err, r.name)
		_, err = r.edit.Apply(string(text))
		require.NoError(t, err, r.name)
	}
}

// TestEachRuleIsNeeded tests the tests: each must fail without its rule.
func TestEachRuleIsNeeded(t *testing.T) {
	tier.SoakOnly(t)
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			t.Chdir("../" + filepath.Dir(r.tests[0]))
			binary, err := deterministic.Build(t.Context(), t.TempDir(), r.edit)
			require.NoError(t, err)
			for _, test := range r.tests {
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				out, _ := binary.Run(ctx, filepath.Base(test))
				cancel()
				require.Contains(t, string(out), "--- FAIL: "+filepath.Base(test))
				t.Logf("%s", out)
			}
		})
	}
}
