package keys

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func folderWithNode(t *testing.T) (f *Folder, node func() *Node) {
	f, err := Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	return f, func() *Node {
		n, err := f.Node("a")
		require.NoError(t, err)
		text, err := n.Encode()
		require.NoError(t, err)
		n, err = Parse(text)
		require.NoError(t, err)
		return n
	}
}

func rotateAuthority(t *testing.T, f *Folder, afterStep func()) {
	require.NoError(t, f.BeginAuthority())
	for f.Progress().Step != "" {
		afterStep()
		require.NoError(t, f.Advance())
	}
}

func TestOnlyATrustedCASignsImages(t *testing.T) {
	f, node := folderWithNode(t)
	image := sha256.Sum256([]byte("image"))
	require.NoError(t, node().CheckImage(image, ""), "signatures are optional at first")
	require.NoError(t, f.DemandSignedImages(true))
	require.ErrorIs(t, node().CheckImage(image, ""), ErrUnsigned)

	signature, err := f.SignImages(image)
	require.NoError(t, err)
	require.NoError(t, node().CheckImage(image, signature))
	require.ErrorIs(t, node().CheckImage(sha256.Sum256([]byte("imagE")), signature), ErrImageSignature)
	require.ErrorIs(t, node().CheckImage(image, strings.Repeat("AA,", 100)+signature), ErrImageSignature)

	byNode, err := sign(imageDigest(image), []*Pair{node().Pair})
	require.NoError(t, err)
	require.ErrorIs(t, node().CheckImage(image, byNode[0]), ErrImageSignature, "a thief of a boot disk has that key")

	before := node()
	rotateAuthority(t, f, func() {
		fresh, err := f.SignImages(image)
		require.NoError(t, err)
		require.NoError(t, node().CheckImage(image, fresh))
		if f.Progress().Step != StepDrop {
			require.NoError(t, before.CheckImage(image, fresh), "a node that has not got the step yet")
		}
		require.ErrorIs(t, f.DemandSignedImages(false), ErrUnfinished)
	})
	require.ErrorIs(t, node().CheckImage(image, signature), ErrImageSignature, "its CA was dropped")
	require.ErrorIs(t, node().CheckImage(image, ""), ErrUnsigned, "the demand outlasts a rotation")
}

func TestAnOldKeyUpdateCannotEndTheDemand(t *testing.T) {
	f, node := folderWithNode(t)
	old, err := f.Update(node().Describe())
	require.NoError(t, err)
	require.NoError(t, f.DemandSignedImages(true))
	_, err = node().Accept(old)
	require.ErrorIs(t, err, ErrUpdate)
}

// Release 0.4 refuses the format 2, and would drop the demand from the format 1.
func TestFolderHasTheNewFormatOnlyWithTheDemand(t *testing.T) {
	f, _ := folderWithNode(t)
	for demand, format := range map[bool]string{true: `"format": 2`, false: `"format": 1`} {
		require.NoError(t, f.DemandSignedImages(!demand))
		require.NoError(t, f.DemandSignedImages(demand))
		text, err := os.ReadFile(f.file(rotationName))
		require.NoError(t, err)
		require.Contains(t, string(text), format)
		again, err := Open(f.Path)
		require.NoError(t, err)
		require.Equal(t, demand, again.DemandsSignedImages())
	}
}

func TestOnlyTheFolderDecryptsAfterRotations(t *testing.T) {
	f, node := folderWithNode(t)
	encrypted, err := node().EncryptForFolder([]byte("disk key"))
	require.NoError(t, err)
	for range 2 {
		rotateAuthority(t, f, func() {
			secret, err := f.Decrypt(encrypted)
			require.NoError(t, err)
			require.Equal(t, "disk key", string(secret))
		})
	}
	other, _ := folderWithNode(t)
	_, err = other.Decrypt(encrypted)
	require.ErrorIs(t, err, ErrOtherInstallation)
}
