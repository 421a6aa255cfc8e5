package hv

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/disktest"
)

// TestGoldenVM restores a whole VM with two vCPUs and its memory, and saves the same sections.
func TestGoldenVM(t *testing.T) {
	golden := disktest.GoldenImage(t, "vm-2.gz")
	v := newTestVM(t, func(c *Config) { c.VCPUs = 2 }, forever)
	defer v.close(t)
	require.NoError(t, v.Restore(bytes.NewReader(golden)))
	var saved bytes.Buffer
	require.NoError(t, v.Save(&saved, SaveOptions{Memory: true}))
	names, want := sections(t, golden)
	again, got := sections(t, saved.Bytes())
	require.Equal(t, names, again)
	for i, name := range names {
		require.True(t, bytes.Equal(want[i], got[i]), "%s differs", name)
	}
}
