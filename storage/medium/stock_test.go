package medium_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/iso9660"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

func TestInstallationTurnsTheMenuOff(t *testing.T) {
	image := mediumtest.Stock(t)
	disk := ram.NewBytes(image, false)
	at, size, err := iso9660.Find(disk, "BOOT/GRUB/GRUBENV")
	require.NoError(t, err)
	m, err := medium.Open(disk)
	require.NoError(t, err)
	require.NoError(t, m.Keep(0))
	require.Contains(t, string(image[at:at+size]), "\nmenu=5\n", "a variable after grub-editenv's comment is kept")
	require.NoError(t, medium.SetBundle(disk, []byte("bundle")))
	require.NotContains(t, string(image[at:at+size]), "menu")
}
