package ext4_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/limits"
	"ringo/storage/disktest"
	"ringo/storage/ext4"
	"ringo/storage/ram"
	"ringo/testkit/alloctest"
)

// small is an image with a hash tree, inline data, symbolic links and a journal in which
// the file new is: mke2fs and debugfs have made it as TestJournal does.
func small(t testing.TB) []byte {
	file, err := os.Open("testdata/small.img.gz")
	require.NoError(t, err)
	defer file.Close()
	z, err := gzip.NewReader(file)
	require.NoError(t, err)
	data, err := io.ReadAll(z)
	require.NoError(t, err)
	return data
}

// readAll reads what the small image has, as far as it goes.
func readAll(f *ext4.FS) (files int) {
	b := make([]byte, 64<<10)
	names, _ := f.List("d")
	for _, name := range append(names, "../again", "../new", "../inline", "../d/e/file") {
		file, err := f.Open("d/" + name)
		if err != nil {
			continue
		}
		for _, at := range []int64{0, 12 << 10, 1 << 20, 1 << 40, file.Size() - 1} {
			_, _ = file.ReadAt(b, at)
		}
		files++
	}
	return files
}

func TestSmall(t *testing.T) {
	f, err := ext4.Open(ram.NewBytes(small(t), true), new(ext4.Budget))
	require.NoError(t, err)
	require.Equal(t, bytes.Repeat([]byte("x"), 8192), read(t, f, "new"))
	require.Equal(t, 64, readAll(f))
}

func FuzzOpen(f *testing.F) {
	image := small(f)
	f.Add(disktest.Word(1024+0x18, 0x0000000200000002))
	f.Add(disktest.Word(1024+0x60, 0x00000003000002c2))
	f.Fuzz(func(t *testing.T, input []byte) {
		defer alloctest.Watch(t, 3*limits.Ext4Metadata+4*len(image))()
		fs, err := ext4.Open(ram.NewBytes(disktest.Patch(image, input), true), new(ext4.Budget))
		if err == nil {
			readAll(fs)
		}
	})
}
