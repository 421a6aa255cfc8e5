package node_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/internal/release"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/rollback"
)

// server is a node with two NICs.
type server struct {
	*node.Node
	t *testing.T
}

func newServer(t *testing.T, id byte, nics [2]*nodetest.Patch, config string) (server, error) {
	m := nodetest.NewMachine(t, 64<<20)
	for i, p := range nics {
		p.MTU = 9000
		m.Host.NICs = append(m.Host.NICs, network.NIC{Name: fmt.Sprint("eth", i), MAC: ether.MAC{2, 0, 0, 0, id, byte(i)}, Link: p})
	}
	n, err := m.NewNode(t, strings.ReplaceAll(config, "ID", fmt.Sprint(id)))
	return server{n, t}, err
}

// serverPair is two nodes, back to back, in real time: netstack does not run on a fake clock. ID in their settings is 1 or 2.
func serverPair(t *testing.T, config string) (a, b server) {
	here, there := nodetest.Patches()
	a, err := newServer(t, 1, here, config)
	require.NoError(t, err)
	b, err = newServer(t, 2, there, config)
	require.NoError(t, err)
	return a, b
}

// change needs a fake clock, on which it waits for the effect.
func (c server) change(parts ...string) {
	c.t.Helper()
	c.replace(parts...)
	time.Sleep(5 * time.Second)
}

// echo serves a port in a role.
func (c server) echo(role bundle.Role, port uint16) {
	l, err := c.Networks.Listen(role, port)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			c.t.Cleanup(func() { _ = conn.Close() })
			go func() {
				for b := make([]byte, 1); ; _, _ = conn.Write(b) {
					if _, err := conn.Read(b); err != nil {
						return
					}
				}
			}()
		}
	}()
}

func (c server) dial(role bundle.Role, address string, limit time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	return c.Networks.Dial(ctx, role, "tcp", address)
}

// connect waits until it can.
func (c server) connect(role bundle.Role, address string) (conn net.Conn) {
	c.t.Helper()
	require.Eventually(c.t, func() bool {
		var err error
		conn, err = c.dial(role, address, 2*time.Second)
		return err == nil
	}, 30*time.Second, 10*time.Millisecond, address)
	c.t.Cleanup(func() { _ = conn.Close() })
	require.True(c.t, echoes(conn, 30*time.Second))
	return conn
}

// moment is how long a test waits for what must not happen.
const moment = 200 * time.Millisecond

func (c server) cannotConnect(role bundle.Role, address string) {
	c.t.Helper()
	_, err := c.dial(role, address, moment)
	require.Error(c.t, err, address)
}

func echoes(c net.Conn, limit time.Duration) bool {
	_ = c.SetDeadline(time.Now().Add(limit))
	_, _ = c.Write([]byte{1})
	_, err := c.Read(make([]byte, 1))
	return err == nil
}

func (c server) replace(parts ...string) {
	c.t.Helper()
	require.NoError(c.t, nodetest.Replace(c.t, c.Node, parts...))
}

func (c server) awaitTrial(want func(rollback.Status) bool) {
	c.t.Helper()
	require.Eventually(c.t, func() bool { return want(c.Rollback.Status()) }, 30*time.Second, 10*time.Millisecond)
}

func (c server) network(name string) *network.Network {
	for _, w := range c.Networks.List() {
		if w.Name == name {
			return w
		}
	}
	return nil
}

const oneBond = `networks:
- {name: mgmt, on: trunk, vlan: 10, addresses: 10.0.10.ID/24, roles: [management]}
- {name: trunk, uplinks: [eth0, eth1], bond: lacp}
- {name: storage, uplinks: [eth1], vlan: 30, mtu: 9000, addresses: 10.0.30.ID/24, roles: [storage]}
- {name: dmz, on: storage, vlan: 40}
`

func TestNetworksShareABond(t *testing.T) {
	t.Parallel()
	a, b := serverPair(t, oneBond)
	b.echo(bundle.RoleManagement, 443)
	b.echo(bundle.RoleStorage, 3260)
	page := a.connect(bundle.RoleManagement, "10.0.10.2:443")
	a.connect(bundle.RoleStorage, "10.0.30.2:3260")
	for name, want := range map[string][]int{"mgmt": {1500}, "storage": {9000}, "trunk": nil} {
		var mtus []int
		for _, p := range a.network(name).Ports() {
			mtus = append(mtus, p.Features().MTU)
		}
		require.Equal(t, want, mtus, name)
	}
	require.Len(t, a.Networks.UplinksFor(bundle.RoleStorage), 2)

	a.replace("vlan: 30", "vlan: 31")
	a.cannotConnect(bundle.RoleStorage, "10.0.30.2:3260")
	a.replace("vlan: 31, mtu: 9000", "vlan: 30", "lacp", "lacp, bond-hash: layer2", "- {name: dmz, on: storage, vlan: 40}\n", "")
	a.connect(bundle.RoleStorage, "10.0.30.2:3260")
	require.True(t, echoes(page, 30*time.Second), "the other networks' changes do not concern it")
	require.ErrorContains(t, nodetest.Replace(t, a.Node, "name: trunk", "name: bond0"), `network mgmt is on "trunk"`)
	require.ErrorIs(t, nodetest.Replace(t, a.Node, "[eth0, eth1]", "[eth0]", "[storage]", "[storage, guests]"), errdefs.ErrInUse, "its VMs would be untagged")
}

func TestAChangeOfTheBondIsOnTrialForItsNetworks(t *testing.T) {
	t.Parallel()
	a, b := serverPair(t, oneBond)
	a.echo(bundle.RoleManagement, 443)
	b.connect(bundle.RoleManagement, "10.0.10.1:443")
	a.Rollback.SetTimes(rollback.Times{Limit: moment})
	a.replace("[eth0, eth1], bond: lacp", "[eth1]")
	a.awaitTrial(func(s rollback.Status) bool { return s.State == rollback.RolledBack })
	b.connect(bundle.RoleManagement, "10.0.10.1:443")
}

func TestADeadNetworkBootsAndIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, _ := nodetest.Patches()
		n, err := newServer(t, 1, here, "networks: [{name: lan, uplinks: [eth0]}, {name: stor, uplinks: [eth0]}]")
		require.ErrorContains(t, err, "network lan has eth0")
		time.Sleep(time.Minute)
		require.Len(t, n.Problems(), 1)
		require.Contains(t, n.Problems()[0].Text, "the network stor has none of its uplinks: eth0: in use by network lan; to share")
		n.change("name: stor", "name: stor, vlan: 30")
		require.Empty(t, n.Problems())

		unusable := func(text string) []network.UnusableUplink {
			return n.Networks.NewUnusable(nodetest.Bundle(t, "networks: ["+text+"]").Networks)
		}
		require.Empty(t, unusable("{name: lan, uplinks: [eth0]}, {name: dmz, uplinks: ['02:00:00:00:01:00'], vlan: 4}"))
		require.Len(t, unusable("{name: dmz, uplinks: [eth0], vlan: 4}, {name: lan, uplinks: [eth0]}"), 1, "lan would be dead after a restart")
		require.Len(t, unusable("{name: lan, uplinks: [eth0]}, {name: dmz, uplinks: [eth0], vlan: 4, bond: lacp}"), 1)
		require.Len(t, unusable("{name: lan, uplinks: [eth0]}, {name: stor, uplinks: [eth0]}"), 1)
	})
}

func TestAVLANNetworkNeedsTheLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, _ := nodetest.Patches()
		n, err := newServer(t, 1, here, "node: {state: sda}\nnetworks: [{name: lan, uplinks: [eth0]}]")
		require.NoError(t, err)
		require.NoError(t, n.Config.Store().SetLevel(release.Level03))
		require.ErrorIs(t, nodetest.Replace(t, n.Node, "[eth0]}", "[eth0]}, {name: dmz, uplinks: [eth0], vlan: 4}"), release.ErrNotFinal)
	})
}

// Release 0.3 refuses all settings that have a vlan without addresses.
func TestAVLANKeepsItsAddressesUntilTheUpgradeIsFinal(t *testing.T) {
	here, _ := nodetest.Patches()
	n, err := newServer(t, 1, here, `node: {state: sda}
networks: [{name: lan, uplinks: [eth0]}, {name: dmz, uplinks: [eth0], vlan: 4, addresses: 10.0.4.1/24, roles: [guests]}]`)
	require.NoError(t, err)
	require.NoError(t, n.Config.Store().SetLevel(release.Level03))
	require.ErrorIs(t, nodetest.Replace(t, n.Node, ", addresses: 10.0.4.1/24", ""), release.ErrNotFinal)
	require.NoError(t, nodetest.Replace(t, n.Node, "10.0.4.1", "10.0.4.2"))
}

func TestARunningNICFollowsItsNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := nodetest.Patches()
		var wires [2]nettest.Sink
		for i := range wires {
			wires[i].Takes = nettest.All
			there[i].Connect(&wires[i])
		}
		n, err := newServer(t, 1, here, `node: {lldp: false}
networks: [{name: left, uplinks: [eth0]}, {name: right, uplinks: [eth1]}, {name: dmz, on: left, vlan: 40}]
vms: [{name: web, memory: 8M, kernel: talk, nics: [{network: dmz, mac: '02:00:00:00:00:07'}]}]`)
		require.NoError(t, err)
		require.NoError(t, n.VMs.List()[0].Start())
		synctest.Wait()
		port := n.network("dmz").Ports()[0]
		leaves := func() (ways []string) {
			for i := range wires {
				wires[i].Take()
			}
			port.Send([]ether.Frame{nettest.Frame(nettest.Ethernet(ether.Broadcast, ether.MAC{2, 5: 7}, 0x88B5, make([]byte, 50)))})
			for i := range wires {
				for _, f := range wires[i].Take() {
					ways = append(ways, fmt.Sprintf("eth%d %x", i, f.Data[12:16]))
				}
			}
			return ways
		}
		require.Equal(t, []string{"eth0 81000028"}, leaves())
		for _, c := range [][3]string{
			{"vlan: 40", "vlan: 41", "eth0 81000029"},
			{"on: left", "on: right", "eth1 81000029"},
			{"network: dmz", "network: left", "eth0 88b50000"},
			{"name: left, uplinks: [eth0]", "name: left, uplinks: [eth0], vlan: 2", "eth0 81000002"},
		} {
			n.change(c[0], c[1])
			require.Equal(t, c[2:], leaves())
			require.Nil(t, n.VMs.List()[0].Next(), "nothing is pending")
		}
		require.ErrorContains(t, nodetest.Replace(t, n.Node, "vlan: 2", "vlan: 2, addresses: 10.0.0.1/24"), "would become untagged")
		require.Empty(t, n.network("dmz").Users())
	})
}

func TestBondStatic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := nodetest.Patches()
		a, b := newBonded(t, 1, here, "bond: static"), newBonded(t, 2, there, "bond: static")
		require.Equal(t, 32, a.reaches(b))
		a.after(time.Minute, "active active")
		for _, m := range a.Networks.List()[0].Bond().Members {
			require.Greater(t, m.Stats.Received.Frames, uint64(8))
		}
		here[0].Pull(true)
		require.Equal(t, 32, a.reaches(b))
	})
}

func TestStaticRoutes(t *testing.T) {
	t.Parallel()
	a, b := serverPair(t, `networks:
- {name: lan, uplinks: [eth0], addresses: 10.0.0.ID/24, gateway: 10.0.0.254}
- {name: san, on: lan, vlan: 30, addresses: [10.0.30.ID/24], gateway: 10.0.30.254}`)
	b.replace("10.0.30.2/24", "10.0.30.2/24, 10.8.0.9/16")
	b.echo(bundle.RoleStorage, 3260)
	a.cannotConnect(bundle.RoleStorage, "10.8.0.9:3260")
	a.replace("vlan: 30", "vlan: 30, routes: [10.0.0.0/8=10.0.30.253, 10.8.0.0/16 via 10.0.30.2]")
	a.connect(bundle.RoleStorage, "10.8.0.9:3260")
}

func TestAllowedSources(t *testing.T) {
	t.Parallel()
	const role = bundle.RoleManagement
	a, b := serverPair(t, "networks: [{name: lan, uplinks: [eth0], addresses: [10.0.0.ID/24, 'fd00::ID/64']}]")
	b.echo(role, network.ManagementPort)
	b.echo(bundle.RoleHeartbeat, 7443)
	open := a.connect(role, "[fd00::2]:443")
	b.Rollback.SetTimes(rollback.Times{Limit: time.Hour})
	b.replace("name: lan", "name: lan, allowed-sources: [10.0.0.128/25]")
	b.awaitTrial(func(s rollback.Status) bool { return s.Unreached })
	require.False(t, echoes(open, moment), "it must not pass for a way in")
	a.cannotConnect(role, "10.0.0.2:443")
	a.cannotConnect(bundle.RoleMigration, "10.0.0.2:443")
	a.connect(role, "10.0.0.2:7443")
	b.Networks.AllowMembers([]netip.Addr{netip.MustParseAddr("10.0.0.1")})
	a.connect(role, "10.0.0.2:443")
	a.cannotConnect(role, "[fd00::2]:443")

	b.Rollback.Reached()
	b.awaitTrial(func(s rollback.Status) bool { return s.State == rollback.Kept })
	b.replace("10.0.0.128/25", "'fd00::/64'")
	a.connect(role, "[fd00::2]:443")
}

func TestSharedUplinksOutlastTheLossOfANIC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, _ := nodetest.Patches()
		n, err := newServer(t, 1, here, "networks: [{name: lan, uplinks: [eth0, eth2]}, {name: dmz, uplinks: [eth0, eth2], vlan: 4}]")
		require.ErrorContains(t, err, "without the uplink eth2")
		require.Equal(t, []string{"eth0"}, n.network("dmz").Carrier().Uplinks)
	})
}

func TestARollbackRestoresTheOrderOfNetworks(t *testing.T) {
	t.Parallel()
	const trunk = "- {name: trunk, uplinks: [eth0]}\n"
	a, b := serverPair(t, "networks:\n"+trunk+"- {name: mgmt, uplinks: [eth0], vlan: 10, addresses: 10.0.10.ID/24, roles: [management]}\n")
	a.echo(bundle.RoleManagement, 443)
	a.Rollback.SetTimes(rollback.Times{Limit: moment})
	a.replace(trunk, "")
	require.Eventually(t, func() bool { return len(a.Config.Bundle().Networks) == 2 }, 10*time.Second, 10*time.Millisecond, "ringo.yaml is rolled back")
	require.Equal(t, "trunk", a.Config.Bundle().Networks[0].Name)
	b.connect(bundle.RoleManagement, "10.0.10.1:443")
}
