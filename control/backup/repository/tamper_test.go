package repository

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
)

func (b *bed) content(name string) (content []byte) {
	b.store.Damage(name, func(data []byte) []byte {
		content = data
		return data
	})
	return bytes.Clone(content)
}

func (b *bed) put(name string, content []byte) {
	require.NoError(b, b.store.Put(b.Context(), name, content, target.PutOptions{}))
}

// needs returns the manifest of a backup, its pages and its packs.
func (b *bed) needs(x *backup.Backup) []string {
	n, _ := b.repo.namespace("web")
	pages, data := b.packsOf(x)
	return slices.Concat([]string{n.backups + strings.TrimPrefix(x.ID, "web") + manifestSuffix}, pages, data)
}

// Each object of a backup is changed, cut, removed, and replaced by each other object: of the same backup, of an
// earlier one, and of another VM with the same data. Neither a restore nor a verification accepts it.
func TestTamperingIsRefused(t *testing.T) {
	start, twin := newBed(t, pageSpan+regionSize), backuptest.NewVM("twin", pageSpan+regionSize)
	var last *backup.Backup
	for _, seed := range []uint64{1, 3} {
		for _, vm := range []*backuptest.VM{start.vm, twin} {
			vm.Write(0, 2, seed)
			vm.Write(pageBlocks, 2, seed)
		}
		last = start.run()
	}
	_, err := twin.Engine(start.repo).Run(t.Context())
	require.NoError(t, err)
	for _, name := range start.needs(last) {
		changes := map[string]func([]byte) []byte{
			"removed": nil,
			"emptied": func([]byte) []byte { return nil },
			"cut":     func(p []byte) []byte { return p[:len(p)-1] },
			"first byte": func(p []byte) []byte {
				p[0] ^= 1
				return p
			},
			"central byte": func(p []byte) []byte {
				p[len(p)/2] ^= 1
				return p
			},
			"last byte": func(p []byte) []byte {
				p[len(p)-1] ^= 1
				return p
			},
		}
		for _, other := range start.store.Names("") {
			if other != name {
				changes[other] = func([]byte) []byte { return start.content(other) }
			}
		}
		for how, change := range changes {
			b := start.clone()
			b.store.Damage(name, change)
			found, err := b.repo.Find(t.Context(), last.ID)
			if strings.HasSuffix(name, manifestSuffix) {
				require.Error(t, err, how)
				continue
			}
			require.NoError(t, err)
			require.ErrorIs(t, b.compare(found), backup.ErrDamaged, "%s: %s", name, how)
			damage, err := b.repo.Verify(t.Context(), []*backup.Backup{found})
			require.NoError(t, err)
			require.ErrorIs(t, damage[0], backup.ErrDamaged, "%s: %s", name, how)
		}
	}
}

func TestAnOldManifestDoesNotPassForANewOne(t *testing.T) {
	b := newBed(t, regionSize)
	old := b.needs(b.run())[0]
	replayed := old[:strings.LastIndex(old, "/")] + "/29990101T000000Z-00000000" + manifestSuffix
	require.NoError(t, b.store.Put(t.Context(), replayed, b.content(old), target.PutOptions{}))
	require.NoError(t, b.store.Put(t.Context(), markerOf(replayed), b.content(markerOf(old)), target.PutOptions{}))
	_, err := b.repo.Find(t.Context(), "web")
	require.ErrorIs(t, err, backup.ErrDamaged)
	result, err := b.repo.Prune(t.Context(), "web", keepLast(1))
	require.ErrorContains(t, err, "no space was freed")
	require.Empty(t, result.Removed)
}

func TestTheBackupAfterAVerificationIsWhole(t *testing.T) {
	for i := range 2 { // the page, and its pack
		b := newBed(t, regionSize)
		b.vm.Write(0, 4, 1)
		first := b.run()
		b.store.Damage(b.needs(first)[1+i], func(p []byte) []byte {
			p[len(p)-1] ^= 1
			return p
		})
		damage, err := b.repo.Verify(t.Context(), []*backup.Backup{first})
		require.NoError(t, err)
		require.Error(t, damage[0])
		require.NoError(t, b.compare(b.run()))
		require.Contains(t, b.notes, "read again")
		b.requireRecovery()
	}
}
