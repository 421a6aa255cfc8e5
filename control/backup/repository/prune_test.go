package repository

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/backuptest"
	"ringo/control/backup/target/targettest"
	"ringo/testkit/tier"
)

const day = 24 * time.Hour

func TestAPruneNeedsNoSpace(t *testing.T) {
	b, earlier := history(t)
	last := b.run()
	n, _ := b.repo.namespace("web")
	b.store.Damage(n.backups+"/"+markerOf(manifestOf(last.ID)), nil) // the target has filled up before it
	size := b.store.Size()
	b.store.SetFaults(targettest.Faults{Capacity: 1})
	result := b.prune(keepLast(1))
	require.Equal(t, earlier[:2], result.Removed)
	require.NotZero(t, result.Freed)
	require.Less(t, b.store.Size(), size-int64(result.Freed))
	b.store.SetFaults(targettest.Faults{})
	b.prune(keepLast(1))
	require.Equal(t, []string{last.ID}, b.restoreAll())
	b.requireTidy(last)
}

// As TestEachOverlapOfABackupAndAPrune, but the prune cannot write its list.
func TestEachOverlapOfABackupAndAPruneOfAFullTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, earlier := history(t)
		for i, backupStopped := 1, true; backupStopped && i < tier.Pick(10, 1000, 1000); i++ {
			for j, pruneStopped := 1, true; pruneStopped; j += tier.Pick(4, 1, 1) {
				b, want := start.clone(), []string{}
				first := b.startUntil(i, func(r *Repository) {
					if made, err := b.vm.Engine(r).Run(t.Context()); err == nil {
						want = append(want, made.ID)
					}
				})
				second := b.startWith(targettest.Faults{Capacity: 1}, j, func(r *Repository) { _, _ = r.Prune(t.Context(), "web", PruneOptions{Delete: earlier}) })
				backupStopped, pruneStopped = first.finish(i), second.finish(j)
				require.Len(t, want, 1, "backup at %d, prune at %d", i, j)
				require.Subset(t, b.restoreAll(), want, "backup at %d, prune at %d", i, j)
			}
		}
	})
}

func TestAPruneReadsNoPages(t *testing.T) {
	const pages, kept = 10, 12
	b := newBed(t, pages*pageSpan)
	for i := range uint64(kept + 1) {
		for p := range uint64(pages) {
			b.vm.Write(p*pageBlocks, 1, 2+2*i)
		}
		b.run()
	}
	before := b.store.Counts().Gets
	require.Len(t, b.prune(keepLast(kept)).Removed, 1)
	require.Less(t, b.store.Counts().Gets-before, 4*kept)
	require.Len(t, b.restoreAll(), kept)
}

func TestAPruneSparesTheBackupsOfOthers(t *testing.T) {
	b := newBed(t, regionSize)
	made := map[string][]string{}
	for _, job := range []string{"", "night/a", "hour/b", "", "night/a", "hour/b"} {
		e := b.engine()
		e.Job = job
		x, err := e.Run(t.Context())
		require.NoError(t, err)
		made[job] = append(made[job], x.ID)
	}
	o := keepLast(1)
	require.Equal(t, made[""][:1], b.prune(o).Removed)
	o.AnyJob, o.Only = true, backup.Series{Job: "night", Tag: "a"}.Has
	require.Equal(t, made["night/a"][:1], b.prune(o).Removed)
	o.Only = nil
	require.Len(t, b.prune(o).Removed, 3)
}

func TestAKeptBackupStays(t *testing.T) {
	b, earlier := history(t)
	require.NoError(t, b.repo.Keep(t.Context(), earlier[0], true))
	require.NoError(t, b.repo.Keep(t.Context(), earlier[2], true))
	require.Empty(t, b.prune(keepLast(1)).Removed, "kept ones do not count")
	_, err := b.repo.Prune(t.Context(), "web", PruneOptions{Delete: earlier[:1]})
	require.ErrorIs(t, err, backup.ErrKept)
	require.ErrorIs(t, b.repo.Keep(t.Context(), "web/20000101T000000Z-00000000", true), backup.ErrNotFound)
	require.NoError(t, b.repo.Keep(t.Context(), earlier[2], false))
	require.Equal(t, earlier[1:2], b.prune(keepLast(1)).Removed)
	require.Equal(t, []string{earlier[0], earlier[2]}, b.restoreAll())
}

func TestFewNightlyBackupsExtendLocks(t *testing.T) {
	for _, lock := range []time.Duration{5 * day, 7 * day, 14 * day, 90 * day} {
		synctest.Test(t, func(t *testing.T) {
			store := targettest.NewMemory()
			store.LockTime = lock
			b := bedOn(t, backuptest.NewVM("web", regionSize), store)
			b.vm.Write(0, 2, 1)
			nights := 0
			for range 30 {
				before := store.Counts().Extends
				left := time.Until(b.run().LockedUntil)
				require.True(t, left >= lock && left <= lock*3/2, "%v for a lock of %v", left, lock)
				if store.Counts().Extends > before+1 { // with the label
					nights++
				}
				time.Sleep(day)
			}
			require.LessOrEqual(t, nights, 12, lock)
		})
	}
}

// A bucket's default retention also locks checkpoints, and the lists of prunes.
func TestDefaultRetentionLeavesNoPartialBackup(t *testing.T) {
	for _, lock := range []time.Duration{0, 2 * day, 10 * day} {
		synctest.Test(t, func(t *testing.T) {
			store := targettest.NewMemory()
			store.LockTime = lock
			store.SetDefaultRetention(10 * day)
			b := bedOn(t, backuptest.NewVM("web", regionSize), store)
			for i := range uint64(40) {
				b.vm.Write(0, 2, 1+2*i)
				if i%9 == 3 { // an interrupted one
					store.SetFaults(targettest.Faults{Before: func(_ context.Context, o targettest.Operation) error {
						if o.Kind == targettest.Put && strings.HasPrefix(o.Name, packsDir) {
							return targettest.ErrInjected
						}
						return nil
					}})
					_, err := b.engine().Run(t.Context())
					require.Error(t, err)
					store.SetFaults(targettest.Faults{})
					b.run()
				}
				before := store.Counts().Operations
				b.run()
				require.Empty(t, b.notes)
				require.Less(t, store.Counts().Operations-before, 60, "backup %d", i)
				b.prune(keepLast(2))
				partials, err := b.repo.Partials(t.Context(), "web")
				require.NoError(t, err)
				require.Empty(t, partials)
				time.Sleep(6 * time.Hour)
			}
			b.restoreAll()
			for range 2 {
				time.Sleep(20 * day)
				b.run()
				b.prune(keepLast(1))
			}
			require.Len(t, slices.DeleteFunc(store.Names(backupsDir), func(name string) bool { return !strings.HasSuffix(name, partialSuffix) }), 1)
		})
	}
}

func TestAPruneGoesByItsZoneAndOrigin(t *testing.T) {
	b := newBed(t, block)
	x, midnight := b.run(), time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC)
	b.repeat(*x, midnight.Add(-time.Hour))
	b.repeat(*x, midnight.Add(time.Hour))
	o := PruneOptions{Keep: backup.Retention{Daily: 3}, Origin: "office"}
	require.Empty(t, b.prune(o).Removed)
	o.Zone, o.Origin = time.FixedZone("east", 5*3600), "branch"
	require.Empty(t, b.prune(o).Removed)
	o.Origin = "office"
	require.Equal(t, []string{"web/20200101T230000Z-00000000"}, b.prune(o).Removed)
}

func TestABackupThatIsKeptDuringAPruneStays(t *testing.T) {
	b, earlier := history(t)
	client := b.store.Client()
	client.SetFaults(targettest.Faults{Before: func(ctx context.Context, o targettest.Operation) error {
		if o.Kind == targettest.List && strings.HasPrefix(o.Name, packsDir) { // after it has listed the backups
			return b.repo.Keep(ctx, earlier[0], true)
		}
		return nil
	}})
	result, err := b.through(client).Prune(t.Context(), "web", keepLast(1))
	require.NoError(t, err)
	require.Equal(t, earlier[1:2], result.Removed)
}

func TestAPruneSparesThePacksOfARunningBackup(t *testing.T) {
	b := newBed(t, regionSize)
	b.vm.Write(0, 4, 1)
	other := b.through(b.store.Client())
	b.store.SetFaults(targettest.Faults{Before: func(ctx context.Context, o targettest.Operation) (err error) {
		if o.Kind == targettest.Put && strings.HasSuffix(o.Name, manifestSuffix) {
			_, err = other.Prune(ctx, "web", PruneOptions{})
		}
		return err
	}})
	require.NoError(t, b.compare(b.run()))
}

// The marker is as release 0.3 wrote it, so only the page tells which packs the backup needs.
func TestAMissingPageFreesNoPack(t *testing.T) {
	b := newBed(t, regionSize)
	b.vm.Write(0, 4, 1)
	x := b.run()
	n, _ := b.repo.namespace("web")
	pages, packs := b.packsOf(x)
	b.store.Damage(n.backups+"/"+markerOf(manifestOf(x.ID)), func([]byte) []byte { return []byte{'\n'} })
	b.store.Damage(pages[0], nil)
	_, err := b.repo.Prune(t.Context(), "web", PruneOptions{})
	require.ErrorContains(t, err, "no space was freed")
	require.Equal(t, packs, b.store.Names(packsDir))
}
