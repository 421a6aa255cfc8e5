package install

import (
	"net/netip"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node/network"
	"ringo/node/nodetest"
)

// TestInstalledNodeHasANetwork also if the address that the request has come to is none of its leases.
func TestInstalledNodeHasANetwork(t *testing.T) {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	k, err := f.Node("a")
	require.NoError(t, err)
	m := nodetest.NewMachine(t, 64<<20)
	link, _ := nettest.Cable()
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: link}}
	n, err := m.NewNode(t, "node: {name: a}\nnetworks: [{name: eth0, uplinks: [eth0], addresses: [10.0.0.1/24]}]")
	require.NoError(t, err)
	for reached, want := range map[string]string{"10.0.0.1": "lan", "10.0.0.2": "eth0"} {
		files, err := Installer{Node: n, Keys: k, Reached: netip.MustParseAddr(reached)}.bundle(v1.Install{}, "sdb1", []string{"device: sdb2"})
		require.NoError(t, err)
		data, err := archive(files)
		require.NoError(t, err)
		b, err := bundle.Parse(data)
		require.NoError(t, err)
		require.Len(t, b.Networks, 1, reached)
		require.Equal(t, want, b.Networks[0].Name)
	}
}

// TestInstalledNodeKeepsItsTrunk: the console has made a tagged bond of a blank machine's network.
func TestInstalledNodeKeepsItsTrunk(t *testing.T) {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	k, err := f.Node("a")
	require.NoError(t, err)
	m := nodetest.NewMachine(t, 64<<20)
	links, _ := nodetest.Patches()
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: links[0]}, {Name: "eth1", MAC: ether.MAC{2, 0, 0, 0, 0, 2}, Link: links[1]}}
	for _, name := range []string{"eth0", "lan"} {
		n, err := m.NewNode(t, "node: {name: a}\nnetworks: [{name: "+name+", uplinks: [eth0, eth1], bond: lacp, vlan: 10, addresses: [10.0.0.1/24], gateway: 10.0.0.254}]")
		require.NoError(t, err)
		files, err := Installer{Node: n, Keys: k, Reached: netip.MustParseAddr("10.0.0.1")}.bundle(v1.Install{}, "sdb1", []string{"device: sdb2"})
		require.NoError(t, err)
		data, err := archive(files)
		require.NoError(t, err)
		b, err := bundle.Parse(data)
		require.NoError(t, err)
		was, is := n.Config.Bundle().Networks[0], b.Networks[0]
		require.Equal(t, []any{"lan", 2, was.Bond, was.Own}, []any{is.Name, len(is.Uplinks), is.Bond, is.Own})
	}
}
