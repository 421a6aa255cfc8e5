package console

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/node"
	"ringo/node/install"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/rollback"
)

// TestRepairOfABlankMachine: its switch ports are a tagged LACP trunk, so it gets no address by itself.
func TestRepairOfABlankMachine(t *testing.T) {
	h := nodetest.NewMachine(t, memoryOfNode).Host
	links, _ := nodetest.Patches()
	h.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: links[0]}, {Name: "eth1", MAC: ether.MAC{2, 0, 0, 0, 0, 2}, Link: links[1]}}
	n, err := node.New(h)
	require.NoError(t, err)
	defer n.Close()
	blank, err := install.Placeholder(h.NICs)
	require.NoError(t, err)
	require.NoError(t, n.Load(blank))
	l, err := n.Networks.Listen(bundle.RoleManagement, 443)
	require.NoError(t, err)
	defer l.Close()
	k := New(Config{Node: n})

	for _, step := range [][2]string{
		{"net create lan --uplink eth0,eth1 --bond lacp --vlan 10 --address 10.0.0.1/24 --gateway=10.0.0.254", `(?s)vlan +10 .*addresses +10.0.0.1/24.*bond +lacp.*uplink eth1`},
		{"net show eth0", "^there is no network"},
		{`net set lan --vlan 11 --gateway "" --allowed-source 10.0.0.7 --allowed-source 10.1.0.0/16`, `(?s)vlan +11 .*allowed-sources +10.0.0.7/32, 10.1.0.0/16`},
		{"net ping lan 10.7.0.1", "no-route +the network lan has no route"},
		{"net set lan --allowed-source=", `addresses +10.0.0.1/24\nports`},
		{"net create b --on lan --vlan 30", `on +lan\nvlan +30`},
		{"net set lan --uplink eth0", "uplink eth0"},
		{"net set b --uplink eth1", `^name +b\nvlan +30(?s).*uplink eth1`},
		{"net set b --on lan", `on +lan\nvlan +30`},

		{"net set lan", "^usage: (?s).* --allowed-source "},
		{"net create lan", "^there is a network lan already"},
		{"net set none --vlan 3", `^there is no network "none"`},
		{"net set lan --vlan 5000", "^--vlan: "},
		{"net set lan --vlan 3,4", "^--vlan takes one value"},
		{"net set lan --vlan --mtu 1400", "^--vlan needs a value"},
		{"net set lan vlan 3", `^found "vlan", expected one of --uplink `},
		{"net set lan --uplink eth0,eth7", "^--uplink: .*eth7"},
		{"net set lan --address node1=10.0.0.2/24", "leave out NODE="},
		{"net set lan --address=", "no network would have an address and the role management"},
		{"net ping lan 10.0.0.2 --size large", `^--size: found "large"`},
		{"net ping lan 10.0.0.2 --size 9000", "^size: found 9000, expected 28 to 1500"},
	} {
		c, args, err := find(strings.Fields(step[0]))
		require.NoError(t, err)
		require.NoError(t, c.check(args))
		r, err := c.call(t.Context(), k, args)
		if err != nil {
			r.text = err.Error()
		}
		require.Regexp(t, step[1], r.text, step[0])
		require.Equal(t, rollback.Kept, n.Rollback.Status().State, step[0])
	}

	require.NoError(t, install.Rename(n, "node1"))
	require.Equal(t, 11, n.Config.Bundle().Networks[0].Own.VLAN, "the adoption keeps the networks")
}
