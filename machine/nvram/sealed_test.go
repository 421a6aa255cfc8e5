package nvram

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/crypt/poolkey"
)

func TestSealedRecord(t *testing.T) {
	plain, err := os.ReadFile("testdata/nvram-1-tpm-1")
	require.NoError(t, err)
	k, err := poolkey.FromRecoveryKey("APGXR6V-16N5GFB-MR9Q4JB-B4HMME2-W94GD4V-3J831VW-6WT3QTS-5E3NJ77", 1)
	require.NoError(t, err)
	golden, err := os.ReadFile("testdata/nvram-sealed-1")
	require.NoError(t, err)
	for _, sealed := range [][]byte{golden, Seal(plain, k), Seal(golden, k)} {
		require.NotContains(t, string(sealed), tpmSchema.Name)
		require.Equal(t, k.ID(), SealedWith(sealed))
		require.True(t, HasTPM(sealed) && HasFirmwareState(sealed))
		require.Equal(t, Size(plain), Size(sealed))
		_, err = Decode(sealed)
		require.ErrorIs(t, err, errSealed)
		opened, err := Open(sealed, k)
		require.NoError(t, err)
		require.Equal(t, plain, opened)
		_, err = Open(sealed[:len(sealed)-1], k)
		require.Error(t, err)
	}
	withoutTPM, err := WithTPM(plain, nil)
	require.NoError(t, err)
	require.False(t, HasTPM(Seal(withoutTPM, k)))
	require.Empty(t, Seal(nil, k))
}
