package inplace

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestReader(t *testing.T) {
	r, p := NewReader(iotest.DataErrReader(strings.NewReader("0123456789")), 4), make([]byte, 6)
	require.NoError(t, r.Fill(p))
	require.Equal(t, "012345", string(p))
	part, err := r.Take(100)
	require.NoError(t, err)
	require.Equal(t, "67", string(part))
	require.ErrorIs(t, r.Fill(p), io.ErrUnexpectedEOF)
	require.Equal(t, "89", string(p[:2]))
	require.Equal(t, io.EOF, r.Fill(p))
}
