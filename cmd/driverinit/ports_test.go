package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACardWithVirtualFunctionsKeepsItsLargestMTU(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "device"), 0o700))
	require.True(t, hasAdjustableMTU(dir, 9000))
	require.False(t, hasAdjustableMTU(dir, standardMTU))
	for functions, adjustable := range map[string]bool{"0\n": true, "7\n": false} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "device", "sriov_totalvfs"), []byte(functions), 0o600))
		require.Equal(t, adjustable, hasAdjustableMTU(dir, 9000), functions)
	}
}
