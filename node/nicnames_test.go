package node_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/store"
)

const cabled = `
node: {state: sda}
networks:
- {name: lan, uplinks: [eth0], addresses: 10.0.0.1/24, roles: [management]}
- {name: san, uplinks: [eth1], addresses: 10.0.1.1/24, roles: [storage]}
`

// cabledRack is a machine whose NICs change between its starts. A NIC is the last byte of its
// MAC address. The node's TCP/IP stack does not run under synctest.
type cabledRack struct {
	*nodetest.Rack
	kept *nodetest.Disk
	ends map[byte]ether.Link // the far ends of the cables
}

func newCabledRack(t *testing.T) *cabledRack {
	return &cabledRack{nodetest.NewRack(t), nodetest.NewDisk("kept"), map[byte]ether.Link{}}
}

// bootWith starts the node anew, and gives the NICs of each network.
func (r *cabledRack) bootWith(config string, nics ...byte) map[string][]byte {
	r.Host.NICs = nil
	for i, id := range nics {
		c := network.NIC{Name: fmt.Sprint("eth", i), MAC: ether.MAC{2, 0, 0, 0, 0, id}}
		c.Link, r.ends[id] = nettest.Cable()
		r.Host.NICs = append(r.Host.NICs, c)
	}
	_ = r.Boot(config, r.kept) // it names the uplinks that are missing
	used := map[string][]byte{}
	for _, w := range r.Networks.List() {
		for _, name := range w.Uplinks {
			for _, c := range r.Networks.NICs() {
				if c.Name == name {
					used[w.Name] = append(used[w.Name], c.MAC[5])
				}
			}
		}
	}
	return used
}

// manage connects to the node's management address from the far end of a NIC's cable.
func (r *cabledRack) manage(nic byte) error {
	l, err := r.Networks.Listen(bundle.RoleManagement, 443)
	require.NoError(r.T, err)
	defer l.Close()
	m := nodetest.NewMachine(r.T, 64*mib)
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 1, 0, 0, 0, 1}, Link: r.ends[nic]}}
	pc, err := m.NewNode(r.T, "networks: [{name: lan, uplinks: [eth0], addresses: 10.0.0.2/24}]")
	require.NoError(r.T, err)
	ctx, cancel := context.WithTimeout(r.T.Context(), time.Minute)
	defer cancel()
	c, err := pc.Networks.Dial(ctx, bundle.RoleManagement, "tcp", "10.0.0.1:443")
	if err == nil {
		err = c.Close()
	}
	return err
}

func TestNamesKeepTheirNICs(t *testing.T) {
	r := newCabledRack(t)
	both := map[string][]byte{"lan": {1}, "san": {2}}
	for _, nics := range [][]byte{{1, 2, 3}, {9, 1, 2, 3}, {2, 1}} {
		require.Equal(t, both, r.bootWith(cabled, nics...))
	}
	require.Equal(t, map[string][]byte{"lan": {1}}, r.bootWith(cabled, 1, 3))
	require.Contains(t, strings.Join(nodetest.Logged(r.Node), "\n"), "network san: eth1 was the NIC 02:00:00:00:00:02")
	require.Equal(t, both, r.bootWith(cabled, 1, 2, 3), "it was only late")
}

func TestReplacedNIC(t *testing.T) {
	r := newCabledRack(t)
	r.bootWith(cabled, 1, 2)
	require.Empty(t, r.bootWith(cabled, 1, 7)["san"])
	require.NoError(t, r.Editor.Apply([]byte(strings.Replace(cabled, "eth1", r.Networks.NICs()[1].Name, 1)), store.Any))
	for range 2 {
		require.Equal(t, []byte{7}, r.bootWith(cabled, 1, 7)["san"])
	}
}

func TestManagementOutlivesItsNIC(t *testing.T) {
	r := newCabledRack(t)
	r.bootWith(cabled, 1, 2)

	require.Equal(t, map[string][]byte{"lan": {7}}, r.bootWith(cabled, 7, 8), "a new mainboard")
	require.NoError(t, r.manage(7))

	require.Equal(t, map[string][]byte{"san": {2}}, r.bootWith(cabled, 2), "the networks stay apart")
	require.NoError(t, r.manage(2))
}
