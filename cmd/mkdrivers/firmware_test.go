package main

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestMissingFirmwareIsAnError(t *testing.T) {
	from, sources := &tree{root: t.TempDir()}, map[string]string{}
	require.NoError(t, os.CopyFS(from.root, fstest.MapFS{"lib/firmware/rtl_nic/rtl8125b-2.fw": {}}))
	require.NoError(t, from.addFirmware(sources, []string{"rtl_nic/rtl8125b-2.fw"}))
	require.FileExists(t, sources["lib/firmware/rtl_nic/rtl8125b-2.fw"])
	require.ErrorContains(t, from.addFirmware(sources, []string{"rtl_nic/rtl8125d-1.fw"}), "lacks the firmware rtl_nic/rtl8125d-1.fw")
}
