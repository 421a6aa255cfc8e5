package store_test

import (
	_ "embed"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/internal/release"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/state"
)

// Release 0.4 wrote the file, which never changes. It is the record of a new nodetest.Rack with the keys and the
// ringo.yaml of the test, after it had defined the VM web and stored tables, pool secrets and a transfer.
//
//go:embed testdata/record-6a4c0055.yaml
var goldenRecord04 []byte

func TestNodeGoesOnWithTheRecordOfRelease6a4c0055(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := nodetest.NewDisk("kept")
		slots, err := state.Create(disk)
		require.NoError(t, err)
		require.NoError(t, slots.Save(goldenRecord04))
		r := nodetest.NewRack(t).WithKeys("../../api/keys/testdata/ringo-1.keys")
		for _, added := range []string{"second", "third"} { // the second start reads what this version has written
			require.NoError(t, r.Boot("node: {state: sda}\nvms: [{name: demo, memory: 8M, kernel: talk, autostart: false}]\n", disk))
			s := r.Config.Store()
			require.Equal(t, release.Level04, s.Level())
			_, err := r.VMs.Find("web")
			require.NoError(t, err)
			require.Equal(t, []store.Transfer{{VM: "db", Stage: store.Unprotecting, Receipt: 77, Version: 2, Epoch: 5}}, s.Transfers())

			secrets, err := r.Config.PoolSecrets()
			require.NoError(t, err)
			require.Equal(t, "{}", string(secrets))
			k, err := keys.Parse(r.Config.Bundle().Keys())
			require.NoError(t, err)
			tables, err := s.OpenTables(k)
			require.NoError(t, err)
			require.Equal(t, "tables", string(tables))

			require.NoError(t, r.Editor.Define(added, []byte("name: "+added+"\nmemory: 8M\nkernel: talk\nautostart: false"), ""))
		}
		require.Len(t, r.VMs.List(), 4)
	})
}
