package repository

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/backuptest"
)

// secondDisk is a VM whose disk follows a small empty one.
type secondDisk struct{ *backuptest.VM }

func (v secondDisk) Open(ctx context.Context, n v1.NewExport) (v1.Export, error) {
	x, err := v.VM.Open(ctx, n)
	x.Disks = slices.Insert(x.Disks, 0, v1.ExportDisk{Source: "volume main/empty", Size: block, Sector: block})
	x.Disks[len(x.Disks)-1].Number = 1
	return x, err
}

func (v secondDisk) Read(ctx context.Context, id string, d v1.ExportDisk, from uint64, changes bool, write backup.WriteFunc) error {
	if d.Number == 0 {
		return write(from, d.Size-from, nil)
	}
	return v.VM.Read(ctx, id, d, from, changes, write)
}

// The data is in the last, short region of a second disk, which has shrunk since.
func TestAJobVerifiesAllDisksToTheirEnds(t *testing.T) {
	start := newBed(t, regionSize+4*block)
	start.vm.Write(regionBlocks, 4, 1)
	e := start.engine()
	e.From, e.Job = secondDisk{start.vm}, "night/a"
	first, err := e.Run(t.Context())
	require.NoError(t, err)
	objects := start.store.Names(packsDir)
	start.vm.Resize(block)
	start.vm.Write(0, 1, 3)
	_, err = e.Run(t.Context())
	require.NoError(t, err)
	require.Zero(t, start.prune(PruneOptions{}).Freed)
	for _, object := range objects {
		b := start.clone()
		b.store.Damage(object, flip)
		_, err := b.repo.VerifyShare(t.Context(), "web", Share{Origin: "office", Until: 1})
		require.NoError(t, err)
		damage := b.prune(PruneOptions{}).Damaged
		require.Equal(t, []string{first.ID}, idsOf(damage), object)
		require.Equal(t, []string{"office", e.Job}, []string{damage[0].Origin, damage[0].Job})
	}
}

// The second backup needs only the sound end of a damaged pack.
func TestAVerificationKeepsTheMarkOfADamagedPack(t *testing.T) {
	b := newBed(t, 2*regionSize)
	b.vm.Write(0, 1, 1)
	b.vm.Write(regionBlocks, 200, 1)
	first := b.run()
	b.vm.Write(0, 1, 0)
	second := b.run()
	_, packs := b.packsOf(first)
	b.store.Damage(packs[0], func(p []byte) []byte {
		p[0] ^= 1
		return p
	})
	for _, some := range [][]*backup.Backup{{first}, {second}, {first, second}} {
		_, err := b.repo.Verify(t.Context(), some)
		require.NoError(t, err)
		require.Contains(t, idsOf(b.prune(PruneOptions{}).Damaged), first.ID)
	}
}

func TestAShareObeysItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBed(t, regionSize)
		b.vm.Write(0, 100, 1)
		b.run()
		began := time.Now()
		_, err := b.repo.VerifyShare(t.Context(), "web", Share{Origin: "office", Until: 1, Rate: block})
		require.NoError(t, err)
		require.InDelta(t, 100, time.Since(began).Seconds(), 2)
	})
}
