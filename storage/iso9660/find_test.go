package iso9660

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ram"
	"ringo/testkit/alloctest"
)

func TestFind(t *testing.T) {
	files := []File{{"user-data", []byte("one")}, {"b", bytes.Repeat([]byte{7}, 5000)}}
	image := Make("x", files)
	d := ram.NewBytes(image, true)
	for _, f := range files {
		at, size, err := Find(d, plain(f.Name)[:len(plain(f.Name))-3])
		require.NoError(t, err)
		require.Equal(t, f.Data, image[at:at+size])
	}
	_, _, err := Find(d, "NONE")
	require.ErrorIs(t, err, ErrAbsent)
	_, _, err = Find(ram.NewBytes(make([]byte, 1<<20), true), "B")
	require.ErrorIs(t, err, ErrAbsent)
}

func FuzzFind(f *testing.F) {
	f.Add(Make("x", []File{{"a", []byte("1")}}), "A")
	f.Fuzz(func(t *testing.T, image []byte, path string) {
		defer alloctest.Watch(t, (1+strings.Count(path, "/"))<<21+16*len(path))()
		if at, size, err := Find(ram.NewBytes(image, true), path); err == nil {
			require.LessOrEqual(t, at+size, uint64(len(image)+511))
		}
	})
}
