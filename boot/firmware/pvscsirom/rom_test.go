package pvscsirom

import (
	"bytes"
	"crypto/sha256"
	"debug/pe"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// The emulator case guest-pvscsi-uefi runs the driver.
func TestImage(t *testing.T) {
	rom, err := Image()
	require.NoError(t, err)
	require.Len(t, rom, 512*int(rom[2]))
	driver, err := pe.NewFile(bytes.NewReader(rom[512:]))
	require.NoError(t, err)
	require.EqualValues(t, pe.IMAGE_SUBSYSTEM_EFI_BOOT_SERVICE_DRIVER, driver.OptionalHeader.(*pe.OptionalHeader64).Subsystem)
	require.Equal(t, "45d7d12f10478be9d92d171713ad5461f6800e64ca4565cfd5e1fbc0245c125a", fmt.Sprintf("%x", sha256.Sum256(rom)), "guests may have sealed keys to PCR 2")
}
