package node_test

import (
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
)

// TestSettingsAreFoundWithRotatedKeys: a bundle with another secret finds node.state under another name.
func TestSettingsAreFoundWithRotatedKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t).withKeys()
		spare, web, main, kept := newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")
		r.install(spare, web, main, kept)
		text, err := os.ReadFile("../api/keys/testdata/ringo-2.keys")
		require.NoError(t, err)
		rotated, err := keys.Parse(text)
		require.NoError(t, err)
		require.NoError(t, r.Config.Store().SaveKeys(rotated))
		r.Files = []bundle.File{{Name: bundle.KeysName, Data: text}}
		require.NoError(t, r.boot(enumerated, kept, main, web, spare))
		require.Len(t, r.VMs.List(), 2)
	})
}
