package store_test

import (
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/node/nodetest"
)

// TestSettingsAreFoundWithRotatedKeys: a bundle with another secret finds node.state under another name.
func TestSettingsAreFoundWithRotatedKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t).WithKeys("../../api/keys/testdata/ringo-1.keys")
		spare, web, main, kept := nodetest.NewDisk("spare"), nodetest.NewDisk("web"), nodetest.NewDisk("main"), nodetest.NewDisk("kept")
		r.Install(spare, web, main, kept)
		text, err := os.ReadFile("../../api/keys/testdata/ringo-2.keys")
		require.NoError(t, err)
		rotated, err := keys.Parse(text)
		require.NoError(t, err)
		require.NoError(t, r.Config.Store().SaveKeys(rotated))
		r.Files = []bundle.File{{Name: bundle.KeysName, Data: text}}
		require.NoError(t, r.Boot(nodetest.Enumerated, kept, main, web, spare))
		require.Len(t, r.VMs.List(), 2)
	})
}
