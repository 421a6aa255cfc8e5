package store_test

import (
	"crypto/rand"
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
		spare := nodetest.NewDisk("spare")
		web := nodetest.NewDisk("web")
		main := nodetest.NewDisk("main")
		kept := nodetest.NewDisk("kept")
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

// TestTablesFollowTheKeys: a node may miss steps of a rotation, and lose power right after it gets the last.
func TestTablesFollowTheKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t).WithKeys("../../api/keys/testdata/ringo-1.keys")
		spare := nodetest.NewDisk("spare")
		web := nodetest.NewDisk("web")
		main := nodetest.NewDisk("main")
		kept := nodetest.NewDisk("kept")
		r.Install(spare, web, main, kept)
		k, err := keys.Parse(r.Config.Bundle().Keys())
		require.NoError(t, err)
		first := *k
		_, err = r.Config.Store().OpenTables(k)
		require.NoError(t, err)
		r.Config.Store().SetTables([]byte("hunter2"))
		require.NoError(t, r.Config.Store().Flush())
		require.NotContains(t, string(r.Config.Store().Disk().Text()), "hunter2")

		for range 2 {
			k.Secret, k.Rotation.Generation = []byte(rand.Text()+"123456"), k.Rotation.Generation+3
			require.NoError(t, r.Config.Store().SaveKeys(k))
			require.NoError(t, r.Boot(nodetest.Enumerated, spare, web, main, kept))
			_, err = r.Config.Store().OpenTables(&first)
			require.ErrorContains(t, err, "other keys")
			text, err := r.Config.Store().OpenTables(k)
			require.NoError(t, err)
			require.Equal(t, "hunter2", string(text))
		}
	})
}
