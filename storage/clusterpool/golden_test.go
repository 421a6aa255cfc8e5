package clusterpool_test

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/disktest"
	slots "ringo/storage/state"
)

// goldenLUN returns a LUN with the content of a file in testdata.
func goldenLUN(t *testing.T, name, file string) *pooltest.LUN {
	lun := pooltest.NewLUN(pooltest.Standard, name, lunSize)
	d, free, err := pooltest.Storage{name: lun}.Open(t.Context(), "loader", &catalog.LUN{Name: name}, 0)
	require.NoError(t, err)
	require.NoError(t, d.Register(t.Context(), 99)) // as the last cluster has left it
	for at, data := range disktest.GoldenPages(t, file) {
		require.NoError(t, block.WriteAt(d, data, at))
	}
	require.NoError(t, block.Do(d, &block.Request{Op: block.Flush}))
	require.NoError(t, free())
	return lun
}

// TestGoldenPool adopts the two LUNs of a mirrored pool of format 1. It has a volume with a snapshot, a
// template with a linked clone, and a volume that was in the trash.
func TestGoldenPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{"x/1": goldenLUN(t, "x/1", "pool-1-x.gz"), "y/1": goldenLUN(t, "y/1", "pool-1-y.gz")}
		b := newBed(t, pooltest.Config{ID: 0xc4, Open: luns.Open}, "n")
		adoption, err := b.tryAdoption("p", false, "x/1", "y/1")
		require.NoError(t, err)
		require.Empty(t, adoption.Warnings)
		require.ElementsMatch(t, []string{"name: v", "name: template", "name: clone"}, adoption.Definitions)

		p := b.pool("n")
		for name, want := range map[string][2]byte{"v": {3, 2}, "v@s": {1, 2}, "template": {4, 5}, "clone": {4, 6}, "deleted": {7, 0}} {
			d, err := p.OpenReadOnly(name)
			require.NoError(t, err, name)
			require.EqualValues(t, volumeSize, d.Info().Size, name)
			require.Equal(t, want, [2]byte{b.get(d, 0), b.get(d, volumeSize-blockSize)}, name)
			require.NoError(t, d.Close())
		}
		require.Equal(t, 2, b.volume("v").Count(catalog.Current))
	})
}

// TestGoldenNVRAMVolume adopts a mirrored pool that release 0.3 wrote. It has a VM's disk with a snapshot and
// partial extents, and that VM's NVRAM volume with UEFI variables and a TPM.
func TestGoldenNVRAMVolume(t *testing.T) {
	record, err := os.ReadFile("../../machine/nvram/testdata/nvram-1-tpm-1")
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{"x/1": goldenLUN(t, "x/1", "pool-nvram-x.gz"), "y/1": goldenLUN(t, "y/1", "pool-nvram-y.gz")}
		b := newBed(t, pooltest.Config{ID: 0xc4, Open: luns.Open}, "n")
		adoption, err := b.tryAdoption("p", false, "x/1", "y/1")
		require.NoError(t, err)
		require.Empty(t, adoption.Warnings)
		require.Equal(t, map[string]string{"name: v\ntpm: true\n": "ID"}, adoption.Identities)

		const step = 16 * blockSize
		for name, want := range map[string]map[uint64]byte{
			"v@s": {0: 1, step: 1, 2 * step: 1},
			"v":   {0: 1, step: 2, 2 * step: 1, volumeSize - blockSize: 3},
		} {
			d, err := b.pool("n").OpenReadOnly(name)
			require.NoError(t, err, name)
			for at := uint64(0); at < volumeSize; at += blockSize {
				b.expect(d, at, want[at])
			}
			require.NoError(t, d.Close())
		}

		v := b.volume("_nvram-v")
		require.Equal(t, 2, v.Count(catalog.Current))
		d, err := b.nodes["n"].ReadNVRAM(v.ID)
		require.NoError(t, err)
		store, err := slots.Open(d)
		require.NoError(t, err)
		require.Equal(t, record, store.Text())
		require.NoError(t, d.Close())
	})
}
