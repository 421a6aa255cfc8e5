package repository

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
)

const goldenDir = "../testdata/format-2"

// goldenWrites are the first block, the count and the seed of the writes before each backup. The third is partial.
var goldenWrites = [][][3]uint64{
	{{0, 2, 6}, {60, 70, 2}, {regionBlocks - 1, 2, 4}, {pageBlocks + 7, 2, 1}},
	{{1, 1, 8}, {70, 3, 0}},
	{{2, 1, 10}, {pageBlocks, 1, 3}},
}

// The files are never made anew: each later version must read them, and go on in them.
func TestGoldenRepository(t *testing.T) {
	ctx, dir, sum := t.Context(), t.TempDir(), sha256.New()
	require.NoError(t, os.CopyFS(dir, os.DirFS(goldenDir)))
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			var content []byte
			content, err = os.ReadFile(dir + "/" + name)
			fmt.Fprintf(sum, "%s %x\n", name, content)
		}
		return err
	}))
	require.Equal(t, "465ac1503e2550770cd76440de352d71163357ef9def53e9ee236381b7fa8a30", fmt.Sprintf("%x", sum.Sum(nil)))
	key, err := os.ReadFile(goldenDir + ".key")
	require.NoError(t, err)
	r, err := Open(ctx, target.Directory(dir), string(key))
	require.NoError(t, err)

	all, bad, err := r.List(ctx)
	require.NoError(t, err)
	require.Empty(t, bad)
	require.Len(t, all, 3)
	settings, err := r.Find(ctx, all[0].ID)
	require.NoError(t, err)
	require.Equal(t, "networks: []", settings.Settings.Shared)
	disk := backuptest.Disk{Size: pageSpan + regionSize, Blocks: map[uint64]uint64{}}
	for i, b := range all[1:] {
		for _, w := range goldenWrites[i] {
			for n := w[0]; n < w[0]+w[1]; n++ {
				disk.Blocks[n] = w[2] + n<<32
				if w[2] == 0 {
					delete(disk.Blocks, n)
				}
			}
		}
		require.Equal(t, []any{"web", "office", "name: web\n", i == 1}, []any{b.Name, b.Origin, b.VM.Definition, b.VM.Disks[0].Incremental})
		require.NoError(t, disk.Compare(r.Reader(ctx, b, &b.VM.Disks[0])))
	}
	partials, err := r.Partials(ctx)
	require.NoError(t, err)
	require.Len(t, partials, 1)
	require.EqualValues(t, pageSpan, partials[0].VM.Disks[0].Done)

	n, _ := r.namespace("web")
	packs, err := n.survey(ctx)
	require.NoError(t, err)
	condemned := 0
	for _, state := range packs.all() {
		if state&packCondemned != 0 {
			condemned++
		}
	}
	require.Equal(t, 2, condemned)

	b := &bed{T: t, vm: backuptest.NewVM("web", disk.Size), repo: r}
	for _, w := range goldenWrites[0] {
		b.vm.Write(w[0], w[1], w[2])
	}
	made := b.run()
	require.Less(t, made.VM.Disks[0].Stored, uint64(2*block), "it shares the chunk that cannot be compressed")
	require.Empty(t, b.prune(keepLast(3)).Damaged)
	require.Len(t, b.prune(keepLast(1)).Removed, 2)
	require.NoError(t, os.Remove(dir+"/"+labelObject))
	b.repo, err = Open(ctx, target.Directory(dir), string(key))
	require.NoError(t, err, "the new backup has a copy of the label")
	require.Equal(t, []string{made.ID}, b.restoreAll())
}
