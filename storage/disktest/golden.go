package disktest

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// Golden requires that data of a stored format is as a file in testdata has it. With update it writes
// the file first.
func Golden(t *testing.T, name string, data []byte, update bool) {
	t.Helper()
	if update {
		require.NoError(t, os.WriteFile("testdata/"+name, data, 0o644))
	}
	want, err := os.ReadFile("testdata/" + name)
	require.NoError(t, err)
	require.Equal(t, string(want), string(data), "the format has changed, and what is stored has to keep opening")
}
