package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control"
	"ringo/ctl/command/settingscmd"
	"ringo/frontend/server"
	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/rollback"
	"ringo/testkit/tier"
)

// wiredLAN is a switch with nodes that use their own TCP/IP stacks, and the administrator's PC. The
// ports of the nodes carry VLAN 7 too.
type wiredLAN struct {
	t     *testing.T
	wire  *vswitch.Switch
	pc    *stack.Stack
	keys  *keys.Folder
	nodes []*node.Node

	lanKeys  string // more keys of the network lan
	controls []func() *control.Local
	members  []*member.Member
}

func newWiredLAN(t *testing.T) *wiredLAN {
	l := &wiredLAN{t: t}
	var err error
	l.wire, err = vswitch.New(vswitch.Config{MTU: 9000})
	require.NoError(t, err)
	l.pc, err = stack.New(stack.Config{Link: l.port(vswitch.PortConfig{MTU: 1500}), MAC: ether.MAC{2, 0, 0, 0, 0, 99}, Addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.99/24")}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.pc.Close()) })
	l.keys, err = keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	_, err = l.keys.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	require.NoError(t, l.keys.WriteUser("ann", l.keys.Path))
	return l
}

func (l *wiredLAN) port(c vswitch.PortConfig) *vswitch.Port {
	p, err := l.wire.Add(c)
	require.NoError(l.t, err)
	return p
}

// add serves a node as the image does, at 10.0.0.1 and up.
func (l *wiredLAN) add(name string) client.Config {
	return l.addOn(name, l.port(vswitch.PortConfig{Tagged: []uint16{7}}), "")
}

// addOn is add with a NIC, and more entries of networks, in which ID is the node's number.
func (l *wiredLAN) addOn(name string, port ether.Link, more string) client.Config {
	t, id := l.t, len(l.nodes)+1
	m := nodetest.NewMachine(t, 64<<20)
	m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, byte(id)}, Link: port}}
	n, _ := m.NewNode(t, fmt.Sprintf("node: {name: %s}\npools: [{name: main, device: sda}]\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.0.%d/24%s}%s]",
		name, id, l.lanKeys, strings.ReplaceAll(more, "ID", fmt.Sprint(id))))
	l.nodes = append(l.nodes, n)
	n.Rollback.SetTimes(rollback.Times{Delay: 2 * time.Second, Settle: 5 * time.Second, Limit: 15 * time.Second})
	require.NoError(t, n.Pools.List()[0].Create(false))
	c := server.Config{Node: n, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		return n.Networks.Dial(ctx, bundle.RoleManagement, network, address)
	}}
	var err error
	c.Keys, err = l.keys.Node(name)
	require.NoError(t, err)
	c.Cluster, err = member.New(member.Config{Node: n, Keys: c.Keys, CPUs: 2})
	require.NoError(t, err)
	s := server.New(c)
	l.controls, l.members = append(l.controls, s.Local), append(l.members, c.Cluster)
	listener, err := n.Networks.Listen(bundle.RoleManagement, 443)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Serve(ctx, listener) }()
	t.Cleanup(func() {
		cancel()
		<-done
		c.Cluster.Close()
		require.NoError(t, n.Networks.Apply(nil))
	})
	config, err := client.Keys(l.keys.Path)
	require.NoError(t, err)
	config.Address, config.Node, config.Dial = fmt.Sprint("10.0.0.", id), name, client.DialWith(l.pc.Dial)
	return config
}

// change replaces a part of a node's ringo.yaml as ringoctl apply does, and gives what that prints.
func (l *wiredLAN) change(config client.Config, old, next string) (string, error) {
	c, ctx := client.New(config), l.t.Context()
	defer c.Close()
	now, err := c.Settings().Get(ctx)
	require.NoError(l.t, err)
	require.Contains(l.t, now.Text, old)
	if err := c.Settings().Apply(ctx, now.Version, strings.Replace(now.Text, old, next, 1)); err != nil {
		return "", err
	}
	var out strings.Builder
	err = (&settingscmd.TrialWatch{Config: config, Out: &out}).Run(ctx, c, nil)
	return out.String(), err
}

func TestManagementNetworkOnTrial(t *testing.T) {
	tier.Long(t) // netstack does not run on a fake clock
	t.Parallel()
	l := newWiredLAN(t)
	a := l.add("a")
	_, err := l.change(a, "addresses:", "roles: [storage], addresses:")
	require.ErrorContains(t, err, "no network would have an address and the role management")
	_, err = l.change(a, "eth0", "eth9")
	require.ErrorContains(t, err, "there are eth0")

	_, err = l.change(a, "addresses:", "vlan: 7, addresses:")
	require.EqualError(t, err, "node a has rolled the change back, for lack of a request of an administrator")
	require.Zero(t, l.nodes[0].Config.Bundle().Networks[0].Own.VLAN)

	out, err := l.change(a, "10.0.0.1/24", "10.0.0.5/24, mtu: 1400")
	require.NoError(t, err)
	require.Contains(t, out, "ringoctl context set a 10.0.0.5")
	a.Address = "10.0.0.5"
	out, err = l.change(a, "mtu:", "dns: 10.0.0.53, mtu:")
	require.NoError(t, err)
	require.Empty(t, out, "that needs no trial")
}

func TestClusterNetworkOnTrial(t *testing.T) {
	tier.Long(t) // netstack does not run on a fake clock
	t.Parallel()
	l, ctx := newWiredLAN(t), t.Context()
	a := l.add("a")
	c := client.New(a)
	defer c.Close()
	require.NoError(t, c.Cluster().Create(ctx, "office"))
	for _, name := range []string{"b", "c"} {
		other := client.New(l.add(name))
		require.NoError(t, other.Cluster().Join(ctx, a.Address))
		other.Close()
	}
	apply := func(keys string) (done v1.SharedChanges) {
		require.Eventually(t, func() bool { // all have their links and leases
			x := client.New(a)
			defer x.Close()
			cluster, err := x.Cluster().Get(ctx)
			return err == nil && !slices.ContainsFunc(cluster.Members, func(m v1.Member) bool { return m.Problem != "" || m.Health.NotReady })
		}, time.Minute, 500*time.Millisecond)
		time.Sleep(3 * time.Second)
		c.Close()
		done, err := c.Settings().ApplyShared(ctx, client.Any, "networks: [{name: lan, "+keys+"}]", false)
		require.NoError(t, err)
		return done
	}
	each := func(state string, mtu, vlan int) {
		t.Helper()
		time.Sleep(time.Second)
		for _, n := range l.nodes {
			require.Eventually(t, func() bool { return n.Rollback.Status().State != rollback.OnTrial }, time.Minute, 100*time.Millisecond)
			time.Sleep(100 * time.Millisecond)
			require.EqualValues(t, state, n.Rollback.Status().State, n.Rollback.Status().Missing)
			require.Equal(t, []int{mtu, vlan}, []int{n.Networks.List()[0].MTU, n.Config.Bundle().Networks[0].Own.VLAN})
		}
	}

	// The administrator reaches only the first node, which confirms the others.
	apply("mtu: 1400")
	require.NoError(t, (&settingscmd.TrialWatch{Config: a, Out: t.Output()}).Run(ctx, c, nil))
	each(v1.NetworksKept, 1400, 0)

	// The nodes reach each other, and nobody else does.
	apply("mtu: 1400, vlan: 7")
	require.ErrorContains(t, (&settingscmd.TrialWatch{Config: a, Out: t.Output()}).Run(ctx, c, nil), "rolled the change back")
	each(v1.NetworksRolledBack, 1400, 0)
	require.Len(t, apply("mtu: 1400, vlan: 7").Warnings, 3, "it is not tried again")
	each(v1.NetworksRolledBack, 1400, 0)
	status, err := c.Node().Get(ctx)
	require.NoError(t, err)
	require.Contains(t, strings.Join(status.Health.Problems, "\n"), "the change of the network lan was rolled back")

	// The administrator reaches the node, and its cluster does not.
	apply("mtu: 1400")
	time.Sleep(time.Second)
	_, err = l.change(a, "10.0.0.1/24", "10.0.0.100/27")
	require.ErrorContains(t, err, "for lack of a link to b, a link to c, a lease of its cluster")
	require.NotContains(t, err.Error(), "administrator")
}
