package install

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/medium/mediumtest"
)

// TestDisksThatAreNotOpenAreInUseToo uses a node without node.state, which has sdb for each purpose.
func TestDisksThatAreNotOpenAreInUseToo(t *testing.T) {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	k, err := f.Node("a")
	require.NoError(t, err)
	own, err := k.Encode()
	require.NoError(t, err)
	m := nodetest.NewMachine(t, 64<<20)
	m.AddDisk(minDisk)
	plan := func(config string, more ...bundle.File) error {
		data, err := archive(append(more, bundle.File{Name: bundle.ConfigName, Data: []byte(config)}))
		require.NoError(t, err)
		b, err := bundle.Parse(data)
		require.NoError(t, err)
		n, err := node.New(m.Host)
		require.NoError(t, err)
		defer n.Close()
		_ = n.Load(b) // its pool does not exist
		_, err = Installer{Node: n, Keys: k}.Plan(v1.Install{Disk: "sdb"})
		return err
	}
	requireInUse := func(by string, err error) {
		t.Helper()
		require.ErrorIs(t, err, errdefs.ErrInUse, by)
		require.ErrorContains(t, err, by)
	}
	requireInUse("pool old", plan("node: {name: a}\npools: [{name: old, device: sdb}]"))

	require.NoError(t, block.WriteAt(m.Host.Disks[1], mediumtest.DiskWith(t, "boot/bundle", "keys"), 0))
	withKeys := bundle.File{Name: bundle.KeysName, Data: own}
	require.NoError(t, plan("node: {name: a}", withKeys), "it has booted another way")
	m.Host.Slot, m.Host.Boot.Passed = "a", []byte("keys")
	requireInUse("boots from", plan("node: {name: a}", withKeys))
	require.NoError(t, block.WriteAt(m.Host.Disks[1], mediumtest.DiskWith(t, "boot/bundle", "\x00"), 0))
	m.Host.Boot.Passed = make([]byte, 2*mib)
	require.NoError(t, plan("node: {name: a}"), "the stock image may replace itself")
	requireInUse("node.swap", plan("node: {name: a, swap: {device: sdb}}"))
}
