package packlinux

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLinesArePrintableAndShort(t *testing.T) {
	var l Lines
	var got []string
	for _, b := range []byte("a\x1b[2J\xc2\x9b\r\n\n" + strings.Repeat("x", 999) + "\nunfinished") {
		l.Split([]byte{b}, func(line string) { got = append(got, line) })
	}
	require.Equal(t, []string{"a?[2J??", strings.Repeat("x", MaxLine)}, got)
}

func TestAKernelIsLoadedOnce(t *testing.T) {
	resets := 0
	b := &Boot{Kernel: strings.NewReader("kernel"), OnReset: func() { resets++ }}
	load := func() error {
		files, err := b.Files()
		require.NoError(t, err)
		_, err = files.Kernel.ReadAt(make([]byte, 1), 0)
		return err
	}
	require.NoError(t, b.Start(load))
	require.Zero(t, resets)
	require.ErrorIs(t, load(), ErrReset)
	require.Equal(t, 1, resets)
}
