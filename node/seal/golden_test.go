package seal_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	guest "ringo/devices/tpm"
	"ringo/node/seal"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/ram"
)

func golden(t *testing.T, name string) []byte {
	packed, err := os.ReadFile("testdata/" + name + ".gz")
	require.NoError(t, err)
	r, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	data, err := io.ReadAll(r)
	require.NoError(t, err)
	return data
}

// Release 0.5 has written these files: a boot disk's bundle file, the NV memory of its TPM, and the first two sectors of
// both partitions. The key folder is that of a golden file of api/keys.
func TestFormat1Opens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tpm := openFIFO(t, &fifoPort{chip: &chip{t: t, state: guest.State{NV: golden(t, "tpm-1.nv")}}})
		boot := seal.OpenBoot(golden(t, "bundle-1"), tpm)
		require.NoError(t, boot.Locked)
		b, err := bundle.Parse(boot.Archive)
		require.NoError(t, err)
		require.Equal(t, []string{"golden", "golden"}, []string{b.Node.Name, boot.Sealed.Node})
		require.NotNil(t, bundle.FileIn(boot.Passed, "microcode/intel"), "the nucleus has no key")

		folder, err := keys.Open("../../api/keys/testdata/folder-2")
		require.NoError(t, err)
		recovered, err := folder.Decrypt(boot.Sealed.Recovery)
		require.NoError(t, err)
		require.Equal(t, boot.Key[:], recovered)

		disk := ram.NewBytes(golden(t, "partitions-1"), true)
		for i, kind := range []part.GUID{part.RingoSealedState, part.RingoSealedPool} {
			p, err := boot.Key.OpenPartition(disk, part.Partition{Type: kind, Start: uint64(i) * 1024, Size: 1024})
			require.NoError(t, err)
			content := make([]byte, 1024)
			require.NoError(t, block.ReadAt(p, content, 0))
			require.Equal(t, bytes.Repeat([]byte("Ringo..."), 128), content)
		}
	})
}

func TestDamagedSealedBundleIsLockedAndNeverBlank(t *testing.T) {
	file := golden(t, "bundle-1")
	synctest.Test(t, func(t *testing.T) {
		tpm := openFIFO(t, &fifoPort{chip: &chip{t: t, state: guest.State{NV: golden(t, "tpm-1.nv")}}})
		noSlot, flipped := bytes.Clone(file), bytes.Clone(file)
		clear(noSlot[len(noSlot)-512:])
		flipped[bytes.Index(file, []byte("ringo.sealed\x00"))+100] ^= 1
		later := bytes.Replace(file, []byte(`"format":1`), []byte(`"format":2`), 1)
		for want, damaged := range map[string][]byte{"key slot is empty": noSlot, "does not open": flipped, "start a later version": later} {
			boot := seal.OpenBoot(damaged, tpm)
			require.ErrorContains(t, boot.Locked, want)
			require.Nil(t, boot.Key)
		}
	})
}
