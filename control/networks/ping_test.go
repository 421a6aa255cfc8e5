package networks_test

import (
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/networks"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node/network"
	"ringo/node/nodetest"
)

// TestPing has gVisor's netstack as the peers, behind a switch.
func TestPing(t *testing.T) {
	wire, err := vswitch.New(vswitch.Config{MTU: 9000})
	require.NoError(t, err)
	hosts := byte(0)
	host := func(vlan uint16, mtu int, addresses ...string) *stack.Stack {
		hosts++
		port, err := wire.Add(vswitch.PortConfig{VLAN: vlan, MTU: mtu})
		require.NoError(t, err)
		c := stack.Config{Link: port, MAC: ether.MAC{2, 0, 0, 0, 1, hosts}}
		for _, a := range addresses {
			c.Addresses = append(c.Addresses, netip.MustParsePrefix(a))
		}
		s, err := stack.New(c)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		return s
	}
	good := host(30, 9000, "10.0.0.2/24", "fd00::2/64")
	small := host(30, 4321, "10.0.0.3/24", "fd00::3/64")
	host(31, 9000, "10.0.0.4/24")
	host(30, 9000, "10.0.0.9/24")
	_, err = good.Listen(3260)
	require.NoError(t, err)

	m := nodetest.NewMachine(t, 64<<20)
	port, err := wire.Add(vswitch.PortConfig{Tagged: []uint16{30}})
	require.NoError(t, err)
	loose, _ := nettest.Cable()
	unplugged := &nodetest.Patch{Link: loose, MTU: 1500}
	unplugged.Down.Store(true)
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: port}, {Name: "eth1", MAC: ether.MAC{2, 0, 0, 0, 0, 2}, Link: unplugged}}
	n, err := m.NewNode(t, `networks:
- {name: lan, uplinks: [eth0]}
- {name: san, on: lan, vlan: 30, mtu: 9000, addresses: [10.0.0.1/24, 10.0.0.9/24, "fd00::1/64"], routes: [10.1.0.0/16 via 10.0.0.2, 10.2.0.0/16 via 10.0.0.4]}
- {name: off, uplinks: [eth1], addresses: 10.5.0.1/24}`)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Networks.Apply(nil)) })
	for s, own := range map[network.Host]string{n.Networks.Find("san").Stack(): "fd00::1", good: "fd00::2", small: "fd00::3"} {
		require.Eventually(t, func() bool { // IPv6 looks for duplicates first
			from, _, _ := s.Route(netip.MustParseAddr("fd00::99"))
			return from.String() == own
		}, time.Minute, 10*time.Millisecond)
	}

	var all sync.WaitGroup
	defer all.Wait()
	const short, long = 600 * time.Millisecond, 20 * time.Second // for silence, and for an answer
	for _, c := range []struct {
		network       string
		ping          v1.Ping
		patience      time.Duration
		outcome, text string
	}{
		{"san", v1.Ping{Host: "10.0.0.2", Size: 9000}, long, v1.PingOK, "of 3 packets of 9000 bytes"},
		{"san", v1.Ping{Host: "fd00::2", Size: 9000, Count: 1}, long, v1.PingOK, "answers 1 of 1 packets"},
		{"san", v1.Ping{Host: "10.0.0.3", Size: 4321}, long, v1.PingOK, "4321 bytes"},
		{"san", v1.Ping{Host: "10.0.0.3", Size: 9000}, long, v1.PingTooLarge, "the largest that do have 4321"},
		{"san", v1.Ping{Host: "fd00::3", Size: 4322}, long, v1.PingTooLarge, "the largest that do have 4321"},
		{"san", v1.Ping{Host: "10.0.0.4"}, short, v1.PingNoNeighbour, "10.0.0.4 does not answer ARP in VLAN 30"},
		{"san", v1.Ping{Host: "fd00::4"}, short, v1.PingNoNeighbour, "does not answer neighbour discovery"},
		{"san", v1.Ping{Host: "10.2.0.1"}, short, v1.PingNoNeighbour, "the gateway 10.0.0.4 does not answer"},
		{"san", v1.Ping{Host: "10.1.0.1"}, 2 * time.Second, v1.PingTimeout, "though the gateway 10.0.0.2 is there"},
		{"san", v1.Ping{Host: "10.1.0.1", Port: 80}, 2 * time.Second, v1.PingTimeout, "does not answer by TCP"},
		{"san", v1.Ping{Host: "10.3.0.1"}, long, v1.PingNoRoute, "no route to 10.3.0.1"},
		{"san", v1.Ping{Host: "10.0.0.2", Port: 3260}, long, v1.PingOK, "accepts 3 of 3"},
		{"san", v1.Ping{Host: "fd00::2", Port: 3261}, long, v1.PingRefused, "[fd00::2]:3261 refuses"},
		{"san", v1.Ping{Host: "10.0.0.9"}, long, v1.PingDuplicate, "also used by 02:00:00:00:01:04"},
		{"san", v1.Ping{Host: "10.0.0.1"}, short, v1.PingOK, "own address"},
		{"off", v1.Ping{Host: "10.5.0.2"}, short, v1.PingNoLink, "no uplink of the network off has a link"},
		{"off", v1.Ping{Host: "fd00::2"}, short, v1.PingNoRoute, "no route"},

		{"none", v1.Ping{Host: "10.0.0.2"}, long, "", "there is no network"},
		{"lan", v1.Ping{Host: "10.0.0.2"}, long, "", "has no address"},
		{"san", v1.Ping{Host: "10.0.0.2", Size: 9001}, long, "", "size: found 9001, expected 28 to 9000"},
		{"san", v1.Ping{Host: "fd00::2", Size: 47}, long, "", "expected 48 to 9000"},
		{"san", v1.Ping{Host: "10.0.0.2", Size: 100, Port: 80}, long, "", "leave out the size or the port"},
		{"san", v1.Ping{Host: "10.0.0.2", Count: 21}, long, "", "count: found 21"},
		{"san", v1.Ping{Host: "10.0.0.2", Port: 65536}, long, "", "port: found 65536"},
		{"san", v1.Ping{Host: "array"}, long, "", "knows no DNS server"},
		{"san", v1.Ping{Host: "10.0.0.255"}, long, "", "one other machine"},
		{"san", v1.Ping{Host: "224.0.0.1"}, long, "", "one other machine"},
		{"san", v1.Ping{Host: "::ffff:127.0.0.1"}, long, "", "one other machine"},
	} {
		test := func(t *testing.T) {
			x, err := networks.Pinger{Networks: n.Networks, Patience: c.patience}.Ping(t.Context(), c.network, c.ping)
			if c.outcome == "" {
				require.ErrorContains(t, err, c.text)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.outcome, x.Outcome, x.Text)
			require.Contains(t, x.Text, c.text)
			require.Equal(t, c.outcome != v1.PingOK, x.Fix != "")
		}
		all.Go(func() { t.Run(fmt.Sprint(c.network, c.ping), test) }) // they only wait, so -parallel need not bound them
	}
}
