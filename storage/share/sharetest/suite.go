package sharetest

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/share"
)

// Run tests an implementation on a folder that does not exist yet.
func Run(t *testing.T, f share.FS) {
	_, err := f.Stat(t.Context(), ".")
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoError(t, f.MakeDir(t.Context(), "."))
	require.NoError(t, f.MakeDir(t.Context(), "."))
	testContent(t, f)
	testNames(t, f)
	testListing(t, f)

	total, free, err := f.Space(t.Context())
	require.NoError(t, err)
	require.True(t, free > 0 && free <= total, "%d of %d are free", free, total)
	ended, end := context.WithCancel(t.Context())
	end()
	_, err = f.Stat(ended, ".")
	require.ErrorIs(t, err, context.Canceled)
}

// Content returns all of a file.
func Content(t *testing.T, f share.FS, name string) []byte {
	t.Helper()
	file, err := f.Open(t.Context(), name)
	require.NoError(t, err)
	defer file.Close()
	data := make([]byte, file.Info().Size+1)
	n, err := file.ReadAt(t.Context(), data, 0)
	require.Equal(t, io.EOF, err)
	return data[:n]
}

func testContent(t *testing.T, f share.FS) {
	ctx, data := t.Context(), make([]byte, 3<<20+5)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	require.NoError(t, f.WriteFile(ctx, "Größe 1.iso", data))
	require.ErrorIs(t, f.WriteFile(ctx, "Größe 1.iso", nil), fs.ErrExist)
	require.True(t, string(data) == string(Content(t, f, "Größe 1.iso")))
	require.NoError(t, f.WriteFile(ctx, "empty", nil))
	require.Empty(t, Content(t, f, "empty"))

	file, err := f.Open(ctx, "Größe 1.iso")
	require.NoError(t, err)
	defer file.Close()
	var readers sync.WaitGroup
	for at := 1; at < 100; at++ {
		readers.Go(func() {
			got := make([]byte, 1001)
			_, err := file.ReadAt(ctx, got, int64(at*30001))
			assert.NoError(t, err)
			assert.Equal(t, data[at*30001:][:1001], got)
		})
	}
	readers.Wait()
	n, err := file.ReadAt(ctx, make([]byte, 1), 1<<33)
	require.Zero(t, n)
	require.Equal(t, io.EOF, err)
}

func testNames(t *testing.T, f share.FS) {
	ctx := t.Context()
	require.ErrorIs(t, f.WriteFile(ctx, "d/a", nil), fs.ErrNotExist)
	require.NoError(t, f.MakeDir(ctx, "d"))
	require.ErrorIs(t, f.MakeDir(ctx, "d"), fs.ErrExist)
	for _, name := range []string{"d/a", "d/b"} {
		require.NoError(t, f.WriteFile(ctx, name, []byte(name)))
	}
	require.ErrorIs(t, f.Rename(ctx, "d/a", "d/b", true), fs.ErrExist)
	require.Equal(t, "d/b", string(Content(t, f, "d/b")))
	require.NoError(t, f.Rename(ctx, "d/a", "d/b", false))
	require.NoError(t, f.Rename(ctx, "d/b", "d/c", true))
	require.Equal(t, "d/a", string(Content(t, f, "d/c")))
	require.ErrorIs(t, f.Rename(ctx, "d/b", "d/e", false), fs.ErrNotExist)
	_, err := f.Open(ctx, "d/b")
	require.ErrorIs(t, err, fs.ErrNotExist)
	_, err = f.Open(ctx, "d")
	require.Error(t, err)
	_, err = f.Stat(ctx, "../d")
	require.ErrorIs(t, err, fs.ErrInvalid)

	require.Error(t, f.RemoveDir(ctx, "d"))
	require.NoError(t, f.Remove(ctx, "d/c"))
	require.ErrorIs(t, f.Remove(ctx, "d/c"), fs.ErrNotExist)
	require.NoError(t, f.RemoveDir(ctx, "d"))
	_, err = f.ReadDir(ctx, "d", 10)
	require.ErrorIs(t, err, fs.ErrNotExist)
}

func testListing(t *testing.T, f share.FS) {
	ctx, want := t.Context(), map[string]int64{"sub": -1}
	require.NoError(t, f.MakeDir(ctx, "many"))
	require.NoError(t, f.MakeDir(ctx, "many/sub"))
	for i := range 300 {
		name := fmt.Sprintf("%0200d", i) // long names, so that the listing needs several answers
		require.NoError(t, f.WriteFile(ctx, "many/"+name, make([]byte, i)))
		want[name] = int64(i)
	}
	all, err := f.ReadDir(ctx, "many", len(want))
	require.NoError(t, err)
	got := map[string]int64{}
	for _, i := range all {
		require.Equal(t, !i.Dir, i.Regular)
		require.False(t, i.Modified.IsZero())
		got[i.Name] = i.Size
		if i.Dir {
			got[i.Name] = -1
		}
	}
	require.Equal(t, want, got)
	all, err = f.ReadDir(ctx, "many", 7)
	require.ErrorIs(t, err, share.ErrTooMany)
	require.Len(t, all, 7)
}
