package medium

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/disktest"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

// TestGoldenMedium opens a medium in the middle of an update: slot b is the default, and a is on trial.
func TestGoldenMedium(t *testing.T) {
	data := disktest.GoldenImage(t, "medium-1.gz")
	m, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	usual, err := m.Default()
	require.NoError(t, err)
	next, err := m.Next()
	require.NoError(t, err)
	require.Equal(t, []string{"b", "a"}, []string{usual, next})
	for slot, want := range [][]byte{mediumtest.EarlierImage(8, 6000), mediumtest.EarlierImage(7, 5000)} {
		got := data[m.images[slot].at:][:len(want)]
		require.NoError(t, checkHeader(got))
		require.Equal(t, want[0x400:], got[0x400:])
	}

	require.NoError(t, m.Keep(0))
	usual, err = m.Default()
	require.NoError(t, err)
	require.Equal(t, "a", usual)
}
