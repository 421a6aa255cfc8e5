package repository

import (
	"context"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
)

func flip(p []byte) []byte {
	p[len(p)/2] ^= 1
	return p
}

func idsOf(damage []Damage) (ids []string) {
	for _, d := range damage {
		ids = append(ids, d.ID)
	}
	return ids
}

// marked returns the backups that a list shows as damaged.
func (b *bed) marked() (ids []string) {
	all, _, err := b.repo.List(b.Context(), "web")
	require.NoError(b, err)
	for _, x := range all {
		if x.Damage != "" {
			ids = append(ids, x.ID)
		}
	}
	catalog, err := b.repo.Catalog(b.Context())
	require.NoError(b, err)
	require.Equal(b, len(ids), catalog[0].Damaged)
	return ids
}

func (b *bed) verifyShare(from uint64, until float64) Verified {
	done, err := b.repo.VerifyShare(b.Context(), "web", Share{Origin: "office", From: from, Until: until})
	require.NoError(b, err)
	return done
}

// The second of three backups adds a pack, which the third needs too.
func TestDamageMarksTheBackupsThatItAffects(t *testing.T) {
	for name, c := range map[string]struct {
		harm   func(b *bed, pack string)
		reason string
	}{
		"deleted":  {func(b *bed, pack string) { b.store.Damage(pack, nil) }, "is missing"},
		"cut":      {func(b *bed, pack string) { b.store.Damage(pack, func(p []byte) []byte { return p[:len(p)-1] }) }, "the end of"},
		"archived": {func(b *bed, pack string) { b.store.Archive(pack, true) }, "lifecycle"},
		"flipped": {func(b *bed, pack string) {
			b.store.Damage(pack, flip)
			b.verifyShare(0, 1)
		}, "has failed a verification"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, 3*regionSize)
			var made []*backup.Backup
			for i := range uint64(3) {
				b.vm.Write(i*regionBlocks, 4, 1)
				made = append(made, b.run())
			}
			_, packs := b.packsOf(made[2])
			sound, affected := b.content(packs[1]), []string{made[1].ID, made[2].ID}
			c.harm(b, packs[1])
			result := b.prune(keepLast(2))
			require.Equal(t, affected, idsOf(result.Damaged))
			require.ErrorContains(t, result.Damaged[0], c.reason)
			require.Empty(t, result.Removed, "the only good backup stays")
			require.Equal(t, affected, b.marked())

			require.NoError(t, b.compare(b.run()))
			require.Contains(t, b.notes, "read again")
			require.Equal(t, affected[1:], idsOf(b.prune(keepLast(2)).Damaged))

			b.put(packs[1], sound) // as from a copy of the target
			all, _, err := b.repo.List(t.Context(), "web")
			require.NoError(t, err)
			_, err = b.repo.Verify(t.Context(), all)
			require.NoError(t, err)
			damage, err := b.repo.Inspect(t.Context(), "web")
			require.NoError(t, err)
			require.Empty(t, damage)
			require.Empty(t, b.marked())
			b.requireRecovery()
		})
	}
}

// Whatever object of whatever backup is damaged, one pass finds it. Old backups have data that the last one lacks.
func TestAPassReadsAllData(t *testing.T) {
	start := newBed(t, 40*pageSpan)
	for seed := range uint64(3) {
		start.vm.Write(0, 2, 1+2*seed)
		start.vm.Write(7*pageBlocks+200*regionBlocks*(seed%2), 2, 1+2*seed)
		start.vm.Write(39*pageBlocks+255*regionBlocks, 2, 1+2*seed)
		start.run()
	}
	start.vm.Resize(8 * pageSpan)
	start.run()
	for _, object := range start.store.Names(packsDir) {
		b := start.clone()
		b.store.Damage(object, flip)
		require.EqualValues(t, 1, b.verifyShare(0, 0).Done, "little data is read at once")
		require.NotEmpty(t, b.prune(PruneOptions{}).Damaged, object)
	}
}

func TestAPassIsReadInShares(t *testing.T) {
	b := newBed(t, 4*regionSize)
	b.vm.Write(0, 4*regionBlocks, 1)
	_, packs := b.packsOf(b.run())
	b.store.Damage(packs[3], flip)
	done := b.verifyShare(0, 0.01)
	require.Equal(t, []any{uint64(regionSize), 0.25}, []any{done.Next, done.Done})
	require.InEpsilon(t, regionSize, done.Read, 0.01)
	done = b.verifyShare(done.Next, 0.7)
	require.Equal(t, 0.75, done.Done)
	require.Empty(t, b.prune(PruneOptions{}).Damaged)

	b.store.SetFaults(targettest.Faults{Capacity: 1})
	failed, err := b.repo.VerifyShare(t.Context(), "web", Share{Origin: "office", From: done.Next, Until: 1})
	require.ErrorIs(t, err, backup.ErrDamaged, "damage that cannot be marked is not passed over")
	require.Equal(t, done.Next, failed.Next)
	b.store.SetFaults(targettest.Faults{})
	require.Equal(t, 1.0, b.verifyShare(done.Next, 1).Done)
	require.Len(t, b.prune(PruneOptions{}).Damaged, 1)
}

func TestADamagedPageStopsNoPrune(t *testing.T) {
	b, earlier := history(t)
	second, err := b.repo.Find(t.Context(), earlier[1])
	require.NoError(t, err)
	pages, _ := b.packsOf(second)
	b.store.Damage(pages[0], nil)
	result := b.prune(PruneOptions{Delete: earlier[:1]})
	require.Equal(t, earlier[1:2], idsOf(result.Damaged))
	require.NotZero(t, result.Freed)
}

func TestADamagedMarkerLosesNothing(t *testing.T) {
	start, earlier := history(t)
	n, _ := start.repo.namespace("web")
	for _, change := range []func([]byte) []byte{flip, func(p []byte) []byte {
		p[len(p)-1] ^= 1
		return p
	}, func([]byte) []byte { return []byte{'\n'} }} {
		b := start.clone()
		b.store.Damage(n.backups+"/"+markerOf(manifestOf(earlier[2])), change)
		require.Empty(t, b.prune(keepLast(1)).Damaged)
		require.Equal(t, earlier[2:], b.restoreAll())
	}
}

func TestAnotherPruneIsNoDamage(t *testing.T) {
	start, _ := history(t)
	start.atEachOperation(func(b *bed, client *targettest.Memory, n int) {
		before(client, n, func() { _, _ = b.repo.Prune(context.Background(), "web", keepLast(1)) })
		result, err := b.through(client).Prune(t.Context(), "web", PruneOptions{})
		require.NoError(t, err)
		require.Empty(t, result.Damaged)
	})
}

// ZFS and Btrfs return no data that fails their checksums, and neither does a bad sector.
func TestAnUnreadableObjectIsDamage(t *testing.T) {
	start := newBed(t, regionSize)
	start.vm.Write(0, 4, 1)
	first := start.run()
	for _, object := range start.store.Names("") {
		b := start.clone()
		b.store.SetFaults(targettest.Faults{Before: func(_ context.Context, o targettest.Operation) error {
			if o.Kind == targettest.Get && o.Name == object {
				return target.ErrUnreadable
			}
			return nil
		}})
		require.EqualValues(t, 1, b.verifyShare(0, 1).Done, object)
		damaged := idsOf(b.prune(PruneOptions{}).Damaged)
		if object == labelObject || path.Ext(object) == committedSuffix {
			require.Empty(t, damaged, object)
			require.NoError(t, b.compare(first), object)
		} else {
			require.Equal(t, []string{first.ID}, damaged, object)
		}
		require.NoError(t, b.compare(b.run()), object)
	}
}

func TestAnUnreadableCheckpointStopsAPrune(t *testing.T) {
	b := newBed(t, regionSize)
	b.vm.Write(0, 4, 1)
	var pruned error
	other := b.store.Client()
	other.SetFaults(targettest.Faults{Before: func(_ context.Context, o targettest.Operation) error {
		if o.Kind == targettest.Get && path.Ext(o.Name) == partialSuffix {
			return target.ErrUnreadable
		}
		return nil
	}})
	b.store.SetFaults(targettest.Faults{Before: func(ctx context.Context, o targettest.Operation) error {
		if o.Kind == targettest.Put && path.Ext(o.Name) == manifestSuffix {
			_, pruned = b.through(other).Prune(ctx, "web", PruneOptions{})
		}
		return nil
	}})
	require.NoError(t, b.compare(b.run()))
	require.ErrorIs(t, pruned, target.ErrUnreadable)
}

func TestAKeptBackupDoesNotVanishSilently(t *testing.T) {
	b, earlier := history(t)
	require.NoError(t, b.repo.Keep(t.Context(), earlier[0], true))
	n, _ := b.repo.namespace("web")
	object := n.backups + "/" + manifestOf(earlier[0])
	manifest := b.content(object)
	b.store.Damage(object, nil)
	for range 2 {
		require.Equal(t, earlier[:1], idsOf(b.prune(keepLast(1)).Damaged))
	}
	repaired := b.clone()
	repaired.put(object, manifest)
	require.Equal(t, []string{earlier[0], earlier[2]}, repaired.restoreAll(), "its data has stayed")

	require.NoError(t, b.repo.Keep(t.Context(), earlier[0], false))
	require.Empty(t, b.prune(keepLast(1)).Damaged)
	b.requireRecovery()
}
