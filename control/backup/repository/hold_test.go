package repository

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
)

func (b *bed) holds() []string {
	return slices.DeleteFunc(b.store.Names(backupsDir), func(name string) bool { return !strings.HasSuffix(name, heldSuffix) })
}

func (b *bed) hold(id, holder string) *backup.Backup {
	b.Helper()
	held, err := b.repo.Hold(b.Context(), id, Holder{holder, "the reader " + holder}, time.Hour)
	require.NoError(b, err)
	return held
}

func TestAHeldBackupStaysUntilItsLastHolderReleasesIt(t *testing.T) {
	b, earlier := history(t)
	last := b.run()
	held := b.hold(earlier[0], "one")
	b.hold(earlier[0], "two")

	_, err := b.repo.Prune(t.Context(), "web", PruneOptions{Delete: earlier[:1]})
	require.ErrorIs(t, err, ErrHeld)
	for _, holder := range []string{"one", "two"} {
		require.Equal(t, earlier[:1], b.prune(keepLast(1)).Held)
		require.Equal(t, []string{held.ID, last.ID}, b.restoreAll())
		require.NoError(t, b.repo.Release(t.Context(), held.ID, holder))
	}
	require.Equal(t, earlier[:1], b.prune(keepLast(1)).Removed)
	b.requireTidy(last)

	_, err = b.repo.Hold(t.Context(), held.ID, Holder{Name: "one"}, time.Hour)
	require.ErrorIs(t, err, backup.ErrNotFound)
	_, err = b.repo.Hold(t.Context(), last.ID, Holder{Name: "one"}, MaxHold+time.Hour)
	require.ErrorContains(t, err, "term")
	require.Empty(t, b.holds())
}

func TestADeletionNamesTheHoldThatEndsLastOrBreaksAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, earlier := history(t)
		b.run()
		b.hold(earlier[0], "one")
		b.hold(earlier[1], "neighbor")
		time.Sleep(time.Minute)
		b.hold(earlier[0], "two")
		_, err := b.repo.Prune(t.Context(), "web", PruneOptions{Delete: earlier[:1]})
		require.ErrorContains(t, err, "held for the reader two; if that node is gone, the hold lapses at "+time.Now().Add(time.Hour).UTC().Format(time.RFC3339))

		done, err := b.repo.Prune(t.Context(), "web", PruneOptions{Delete: earlier[:1], BreakHolds: true})
		require.NoError(t, err)
		require.Equal(t, earlier[:1], done.Removed)
		require.Len(t, b.holds(), 1, "the hold on another backup stays")
	})
}

func TestAHoldLapsesUnlessItIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, earlier := history(t)
		last := b.run()
		for range 3 {
			b.hold(earlier[0], "one")
			require.Len(t, b.holds(), 1)
			time.Sleep(59 * time.Minute)
			require.Equal(t, earlier[:1], b.prune(keepLast(1)).Held)
		}
		time.Sleep(time.Minute)
		require.Equal(t, earlier[:1], b.prune(keepLast(1)).Removed)
		b.requireTidy(last)
	})
}

func TestAHoldFromAClockThatIsYearsAheadIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, earlier := history(t)
		last := b.run()
		n, _ := b.repo.namespace("web")
		require.NoError(t, n.putDocument(t.Context(), holdName(earlier[0], "one", time.Now().AddDate(10, 0, 0)), nil, time.Time{}))
		require.Contains(t, b.prune(keepLast(1)).Removed, earlier[0])
		b.requireTidy(last)
	})
}

// A prune stops at any step, and then a reader stops at any step of its hold. They end in either order.
func TestEachOverlapOfAHoldAndAPrune(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := newBed(t, 4*block)
		start.vm.Write(0, 4, 1)
		old := start.run()
		start.vm.Write(0, 4, 2)
		last := start.run()
		refused, outlived := 0, 0
		for i, pruneStopped := 1, true; pruneStopped; i++ {
			for j, holdStopped := 1, true; holdStopped; j++ {
				for _, pruneEndsFirst := range []bool{true, false} {
					b := start.clone()
					var held *backup.Backup
					var err error
					prune := b.startUntil(i, func(r *Repository) { _, _ = r.Prune(t.Context(), "web", keepLast(1)) })
					hold := b.startUntil(j, func(r *Repository) { held, err = r.Hold(t.Context(), old.ID, Holder{Name: "one"}, time.Hour) })
					if pruneEndsFirst {
						pruneStopped, holdStopped = prune.finish(i), hold.finish(j)
					} else {
						holdStopped, pruneStopped = hold.finish(j), prune.finish(i)
					}
					if err != nil {
						require.ErrorIs(t, err, backup.ErrNotFound)
						refused++
					} else {
						if _, err := b.repo.Find(t.Context(), old.ID); err != nil {
							outlived++
						}
						time.Sleep(time.Minute)
						b.hold(old.ID, "one")
						b.prune(keepLast(1))
						require.NoError(t, b.compare(held), "prune at %d, hold at %d", i, j)
						require.NoError(t, b.repo.Release(t.Context(), old.ID, "one"))
					}
					b.prune(keepLast(1))
					b.requireTidy(last)
				}
			}
		}
		require.NotZero(t, refused)
		require.NotZero(t, outlived, "no hold has come between the prune's last look and its deletion")
	})
}
