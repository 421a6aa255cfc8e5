package store_test

import (
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/node/nodetest"
)

// Release 0.4 has written the node's bundle: with the folder's generation, but without the demand, which it does not
// know. After the update, ringoctl sends that generation again (Rotator.hasStep).
func TestRepeatedDemandForSignaturesSurvivesARestart(t *testing.T) {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	require.NoError(t, f.DemandSignedImages(true))
	k, err := f.Node("node1")
	require.NoError(t, err)
	k.Rotation.SignedImages = false
	text, err := k.Encode()
	require.NoError(t, err)
	update, err := f.Update(k.Describe())
	require.NoError(t, err)
	next, err := k.Accept(update)
	require.NoError(t, err)
	require.True(t, next.Rotation.SignedImages)

	synctest.Test(t, func(t *testing.T) {
		const config = "node: {name: node1, state: serial-state}"
		r, state := nodetest.NewRack(t), nodetest.NewDisk("state")
		r.Files = []bundle.File{{Name: bundle.KeysName, Data: text}}
		require.NoError(t, r.Boot(config, state))
		require.NoError(t, r.Config.Store().SaveKeys(next))
		require.NoError(t, r.Boot(config, state))
		inEffect, err := r.Config.Store().Keys(k)
		require.NoError(t, err)
		require.True(t, inEffect.Rotation.SignedImages)
	})
}
