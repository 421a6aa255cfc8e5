package snapshot_test

import (
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGoldenStream(t *testing.T) {
	data, err := os.ReadFile("testdata/stream-1")
	require.NoError(t, err)
	got, err := readAll(data)
	require.Equal(t, io.EOF, err)
	require.Equal(t, example(), got)
	require.Equal(t, data, stream(t, got...), "earlier versions read what this one writes")
}
