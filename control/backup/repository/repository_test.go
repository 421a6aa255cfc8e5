package repository

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
	"ringo/testkit/tier"
)

// Random writes, trims, resizes, lost snapshots and prunes, around the borders of chunks, regions and pages.
func TestEachBackupHasTheDiskOfItsInstant(t *testing.T) {
	for seed := range tier.Pick[uint64](1, 20, 1000) {
		b, r := newBed(t, pageSpan+2*regionSize), rand.New(rand.NewPCG(seed, 1))
		place := func() uint64 {
			return []uint64{100, regionBlocks, pageBlocks, pageBlocks + regionBlocks}[r.IntN(4)] - 100 + r.Uint64N(200)
		}
		for step := range uint64(120) {
			switch r.IntN(16) {
			case 0, 1:
				b.vm.Write(place(), 1<<r.IntN(8), 0)
			case 2:
				b.vm.Resize(max(place(), 1) * block)
			case 3:
				b.vm.Resize(pageSpan + 2*regionSize)
			case 4:
				b.vm.LoseSnapshots()
			case 5:
				b.prune(keepLast(3))
			case 6, 7, 8:
				require.NoError(t, b.compare(b.run()), "seed %d, step %d", seed, step)
			default:
				b.vm.Write(place(), 1<<r.IntN(8), step+1)
			}
		}
		last := b.run()
		b.restoreAll()
		b.prune(keepLast(1))
		require.Equal(t, []string{last.ID}, b.restoreAll())
		b.requireTidy(last)
	}
}

func TestADirectoryAndTheRecoveryKeyRestoreAll(t *testing.T) {
	ctx, dir, vm := t.Context(), filepath.Join(t.TempDir(), "new"), backuptest.NewVM("web", 1<<20)
	_, err := Open(ctx, target.Directory(dir), testKey)
	require.ErrorIs(t, err, ErrNoRepository)
	r := open(t, target.Directory(dir))
	vm.Write(3, 100, 1)
	made, err := vm.Engine(r).Run(ctx)
	require.NoError(t, err)
	settings := &backup.Backup{Name: backup.SettingsName, Made: time.Now(), Settings: &backup.Settings{Shared: "networks: []"}}
	require.NoError(t, backup.AddSettings(ctx, r, settings))

	other, _ := NewKey()
	_, err = OpenOrCreate(ctx, target.Directory(dir), other)
	require.ErrorIs(t, err, ErrWrongKey)
	_, err = OpenOrCreate(ctx, target.Directory(filepath.Join(dir, packsDir)), other)
	require.ErrorContains(t, err, "name an empty place")

	r, err = Open(ctx, target.Directory(dir), testKey)
	require.NoError(t, err)
	catalog, err := r.Catalog(ctx)
	require.NoError(t, err)
	require.Equal(t, Summary{Name: "web", Backups: 1, Newest: made.ID, Made: made.Made.Truncate(time.Second)}, catalog[1])
	found, err := r.Find(ctx, backup.SettingsName)
	require.NoError(t, err)
	require.Equal(t, settings.Settings, found.Settings)
	found, err = r.Find(ctx, made.ID)
	require.NoError(t, err)
	require.NoError(t, vm.Instant(made).Compare(r.Reader(ctx, found, &found.VM.Disks[0])))
	_, err = r.Find(ctx, "web/2")
	require.ErrorIs(t, err, backup.ErrNotFound)
}

func TestTheTargetSeesNoNameAndNoData(t *testing.T) {
	b := bedOn(t, backuptest.NewVM("payroll", 1<<20), targettest.NewMemory())
	b.vm.Write(0, 10, 1)
	b.run()
	data := make([]byte, 64)
	backuptest.Fill(data, 1)
	for _, name := range b.store.Names("") {
		b.store.Damage(name, func(content []byte) []byte {
			require.False(t, strings.Contains(name, "payroll") || bytes.Contains(content, []byte("payroll")) || bytes.Contains(content, data), name)
			return content
		})
	}
}

// Anybody who knows the public key can wrap a data key for it.
func TestAPlantedDataKeyIsRefused(t *testing.T) {
	b, other := newBed(t, 1<<20), newBed(t, 1<<20)
	var own, planted label
	require.NoError(t, json.Unmarshal(b.repo.label, &own))
	require.NoError(t, json.Unmarshal(other.repo.label, &planted))
	own.Key = planted.Key
	b.store.Damage(labelObject, func([]byte) []byte {
		text, _ := json.Marshal(own)
		return text
	})
	_, err := Open(t.Context(), b.store, testKey)
	require.ErrorIs(t, err, ErrWrongKey)
	_, err = b.engine().Run(t.Context())
	require.ErrorIs(t, err, ErrNoRepository)
}

func TestTheCatalogIsOneListing(t *testing.T) {
	b := newBed(t, 1<<20)
	for _, name := range []string{"web", "Web", "db"} {
		_, err := backuptest.NewVM(name, block).Engine(b.repo).Run(t.Context())
		require.NoError(t, err)
	}
	before := b.store.Counts().Operations
	names, err := b.repo.Names(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"Web", "db", "web"}, names)
	require.Equal(t, before+1, b.store.Counts().Operations)
}
