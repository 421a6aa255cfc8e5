package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLoadDrivers(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"needs": "virtio_net failover virtio_net\nsch_ingress sch_ingress\ncls_matchall cls_matchall\nact_mirred act_mirred\n" +
			"bnx2x mdio libcrc32c bnx2x\ncrc32c_generic crc32c_generic\nmlx4_core mlx4_core\nmlx4_en mlx4_core mlx4_en\n",
		"aliases": "pci:v000014E4d0000168Esv*sd*bc*sc*i* bnx2x\npci:v000015B3d00001003sv*sd*bc*sc*i* mlx4_core\n" +
			"pci:v000014E4d0000168Esv*sd*bc01sc*i* other\n",
		"pci/a/modalias": "pci:v000014E4d0000168Esv0000103Csd0000339Dbc02sc00i00\n", "pci/a/class": "0x020000\n",
		"pci/b/modalias": "pci:v000015B3d00001003sv00000000sd00000000bc02sc80i00\n", "pci/b/class": "0x028000\n",
		"pci/c/modalias": "pci:v00008086d000029C0sv00000000sd00000000bc06sc00i00\n", "pci/c/class": "0x060000\n",
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	m, err := readModules(dir)
	require.NoError(t, err)
	var order []string
	m.Insert = func(name string) error {
		order = append(order, name)
		return nil
	}
	_, _, err = m.loadDrivers(filepath.Join(dir, "pci"))
	require.ErrorContains(t, err, "no driver has taken a device")
	require.Equal(t, []string{"mdio", "crc32c_generic", "libcrc32c", "bnx2x", "mlx4_core", "mlx4_en"}, order[slices.Index(order, "mdio"):])

	require.NoError(t, os.Symlink("../drivers/bnx2x", filepath.Join(dir, "pci/a/driver")))
	nics, storage, err := m.loadDrivers(filepath.Join(dir, "pci"))
	require.NoError(t, err)
	require.True(t, nics && !storage)
}
