package network

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/node/errdefs"
)

func TestUplinksByMACAddress(t *testing.T) {
	nics := []NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}}, {Name: "eth1", MAC: ether.MAC{2, 0, 0, 0, 0, 0xab}}}
	for _, name := range []string{"eth1", "02:00:00:00:00:AB", "02-00-00-00-00-ab"} {
		var archive strings.Builder
		require.NoError(t, bundle.Make(&archive, []byte("networks: [{name: lan, uplinks: ['"+name+"']}]"), nil))
		b, err := bundle.Parse([]byte(archive.String()))
		require.NoError(t, err)
		c, err := findNIC(nics, b.Networks[0].Uplinks[0])
		require.NoError(t, err)
		require.Equal(t, "eth1", c.Name)
		_, err = newNetworks(append(b.Networks, bundle.Network{Name: "wan", Uplinks: []string{"eth1"}}), nics, nil)
		require.ErrorIs(t, err, errdefs.ErrInUse)
	}
	_, err := findNIC(nics, "02:00:00:00:00:02")
	require.ErrorContains(t, err, "eth0 (02:00:00:00:00:01)")
	nics[0].MAC = nics[1].MAC
	_, err = findNIC(nics, "02:00:00:00:00:ab")
	require.ErrorContains(t, err, "ambiguous")
}
