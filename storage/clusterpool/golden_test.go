package clusterpool_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/disktest"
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
