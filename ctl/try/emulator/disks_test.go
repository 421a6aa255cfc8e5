package emulator

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/file"
	"ringo/storage/pool"
)

func TestDisks(t *testing.T) {
	dir := t.TempDir()
	image := make([]byte, 3<<20)
	copy(image[1<<20:], "data")
	copy(image[len(image)-3:], "end")
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write(image)
	require.NoError(t, err)
	require.NoError(t, z.Close())
	template := filepath.Join(dir, "template")
	require.NoError(t, os.WriteFile(template, packed.Bytes(), 0o600))

	in := filepath.Join(dir, "new")
	d := Disks{First: filepath.Join(in, "a"), State: filepath.Join(in, "b"), Pool: filepath.Join(in, "c")}
	require.NoError(t, d.Make(template))
	got, err := os.ReadFile(d.First)
	require.NoError(t, err)
	require.Len(t, got, firstSize)
	require.True(t, bytes.Equal(image, got[:len(image)]))

	f, err := os.OpenFile(d.Pool, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	_, err = pool.Open(file.New(f, poolSize))
	require.NoError(t, err)

	require.NoError(t, os.WriteFile(d.First, []byte("mine"), 0o600))
	require.NoError(t, d.Make(template))
	got, err = os.ReadFile(d.First)
	require.NoError(t, err)
	require.Equal(t, "mine", string(got), "what is there stays")

	require.NoError(t, os.Remove(d.First))
	require.NoError(t, os.WriteFile(template, packed.Bytes()[:packed.Len()/2], 0o600))
	require.ErrorContains(t, d.Make(template), "template")
	left, err := os.ReadDir(in)
	require.NoError(t, err)
	require.Len(t, left, 2, "no half disk stays")
}

func TestSeedOnce(t *testing.T) {
	dir := t.TempDir()
	d := Disks{First: filepath.Join(dir, "a"), State: filepath.Join(dir, "b"), Pool: filepath.Join(dir, "c")}
	require.NoError(t, os.WriteFile(d.First, bytes.Repeat([]byte("data"), 1024), 0o600))
	seed := func(check func(*pool.Pool)) {
		require.NoError(t, d.Make(""))
		require.NoError(t, d.Seed("demo"))
		f, err := os.OpenFile(d.Pool, os.O_RDWR, 0)
		require.NoError(t, err)
		defer f.Close()
		p, err := pool.Open(file.New(f, poolSize))
		require.NoError(t, err)
		check(p)
		require.NoError(t, p.Close())
	}
	seed(func(p *pool.Pool) {
		v, err := p.Volume("demo")
		require.NoError(t, err)
		got := make([]byte, 4096)
		require.NoError(t, block.ReadAt(v, got, 0))
		require.Equal(t, "data", string(got[4092:]))
		require.NoError(t, v.Close())
		require.NoError(t, p.Delete("demo"))
	})
	seed(func(p *pool.Pool) { require.False(t, p.Has("demo"), "what the user has deleted stays away") })
	require.NoError(t, os.Remove(d.Pool))
	seed(func(p *pool.Pool) { require.True(t, p.Has("demo"), "a new pool gets it") })
}
