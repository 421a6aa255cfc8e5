package secureboot_test

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/firmware"
	"ringo/boot/firmware/firmwaretest"
	"ringo/boot/firmware/secureboot"
)

// The tests inside the package cannot import firmwaretest, which imports it.
func init() { secureboot.Variables2011 = firmwaretest.Variables2011 }

func TestTemplateHasAllCertificates(t *testing.T) {
	r, err := firmware.Open(firmware.SecureBootVariables)
	require.NoError(t, err)
	flash, err := io.ReadAll(r)
	require.NoError(t, err)
	missing, err := secureboot.Missing(flash)
	require.NoError(t, err)
	require.Empty(t, missing)
	for _, name := range []string{"Windows Production PCA 2011", "Microsoft Corporation UEFI CA 2011", "Microsoft Corporation KEK CA 2011"} {
		require.Contains(t, string(flash), name)
	}
}
