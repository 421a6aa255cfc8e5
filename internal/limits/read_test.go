package limits

import (
	"bytes"
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadFileNamesTheLimit(t *testing.T) {
	name, content := filepath.Join(t.TempDir(), "a"), bytes.Repeat([]byte("x"), 2*KiB)
	_, err := ReadFile(name, KiB)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoError(t, os.WriteFile(name, content, 0o600))
	got, err := ReadFile(name, 2*KiB)
	require.NoError(t, err)
	require.Equal(t, content, got)
	_, err = ReadFile(name, 2*KiB-1)
	require.EqualError(t, err, "read "+name+": the file is too large: it has 2048 bytes, and the limit is 2047 bytes")
}

func TestReadAllStopsAnEndlessStream(t *testing.T) {
	for _, expected := range []int64{0, 10} { // a file may grow while it is read
		_, err := ReadAll(rand.Reader, expected, 4*KiB)
		require.ErrorIs(t, err, ErrTooLarge)
		require.ErrorContains(t, err, "more than the limit of 4 KiB")
	}
}
