package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/node/errdefs"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/iscsi"
	"ringo/storage/iscsi/memtarget"
)

func TestBondChangesUnderItsPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := nodetest.Patches()
		a, b := newBonded(t, 1, here, "mtu: 1500"), newBonded(t, 2, there, "mtu: 1500")
		states := func() (all []network.MemberState) {
			for _, m := range a.Networks.List()[0].Bond().Members {
				all = append(all, m.State)
			}
			return all
		}
		require.Equal(t, 32, a.reaches(b))
		require.NoError(t, nodetest.Replace(t, a.Node, "eth0, eth1", "eth1"))
		require.Zero(t, a.reaches(b), "the other end listens on eth0")
		require.NoError(t, nodetest.Replace(t, b.Node, "eth0, eth1", "eth1, eth0"))
		require.Equal(t, 32, a.reaches(b))

		require.NoError(t, nodetest.Replace(t, a.Node, "[eth1]", "[eth0, eth1], bond: lacp"))
		require.NoError(t, nodetest.Replace(t, b.Node, "mtu", "bond: lacp, mtu"))
		time.Sleep(10 * time.Second)
		require.Equal(t, []network.MemberState{network.Active, network.Active}, states())
		require.NoError(t, nodetest.Replace(t, a.Node, "mtu: 1500", "mtu: 1400, bond-hash: layer2"))
		require.Equal(t, 32, a.reaches(b), "LACP goes on")
		require.Equal(t, 1400, a.port.Features().MTU)

		require.NoError(t, nodetest.Replace(t, a.Node, "[{name: lan, uplinks: [eth0, eth1]", "[{name: wan, uplinks: [eth0]}, {name: lan, uplinks: [eth1]"))
		require.Equal(t, []string{"eth0"}, a.Networks.List()[0].Uplinks)
	})
}

func TestWhatIsInUseStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const (
			pools    = "pools: [{name: main, device: sda}]\n"
			networks = "networks: [{name: lan}]\n"
			bare     = "vms: [{name: web, memory: 8M, kernel: talk, vcpus: 2}]"
		)
		n, _ := nodetest.NewMachine(t, 64*mib).NewNode(t, pools+networks+"vms: [{name: web, memory: 8M, kernel: talk, nics: [{network: lan}], disks: [{volume: main/data}]}]")
		require.NoError(t, n.Pools.List()[0].Create(false))
		stale, err := n.Pools.List()[0].Use()
		require.NoError(t, err)
		require.NoError(t, stale.Create("data", mib))
		web := n.VMs.List()[0]
		require.NoError(t, web.Start())
		require.ErrorContains(t, n.Editor.Apply([]byte(pools+bare), store.Any), "network lan is in use by web")
		require.ErrorContains(t, n.Editor.Apply([]byte(networks+bare), store.Any), "data (VM web)")
		require.ErrorIs(t, nodetest.Replace(t, n, "sda", "sdb"), errdefs.ErrInUse)

		require.NoError(t, web.Stop())
		require.NoError(t, n.Editor.Apply([]byte("pools: [{name: renamed, device: sda}]\n"+bare), store.Any))
		require.Empty(t, n.Networks.List())
		require.Len(t, n.Pools.List(), 1)
		open, err := n.Pools.List()[0].Use()
		require.NoError(t, err)
		require.Equal(t, "data", open.Volumes()[0].Name)
		require.ErrorIs(t, stale.Delete("data"), block.ErrGone)
		_, err = stale.Volume("data")
		require.ErrorIs(t, err, block.ErrGone)
	})
}

func TestOpenLUNFollowsItsSAN(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, withSAN)
	target := &memtarget.Target{Name: "iqn.2026-01.org.example:disks", User: "node1", Secret: "nobody sees this", Unit: memtarget.NewUnit(mib)}
	join(t, n, target)
	require.NoError(t, n.VMs.List()[0].Start())
	paths := func(want func([]block.Path) bool) {
		t.Helper()
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			now := n.SAN.List()[0].Paths
			assert.True(t, want(now), now)
		}, 20*time.Second, 10*time.Millisecond)
	}
	require.ErrorContains(t, nodetest.Replace(t, n, "example:disks", "example:other"), "in use by VM web (array/1)")
	require.ErrorContains(t, nodetest.Replace(t, n, "[storage, guests]", "[guests]"), "role storage is in use by VM web")
	require.ErrorContains(t, nodetest.Replace(t, n, "10.0.0.1/24", "10.0.1.1/24"), "subnet of the SAN's portals is in use by VM web")

	require.NoError(t, nodetest.Replace(t, n, "portals: 10.0.0.2", "portals: [10.0.0.2, '10.0.0.2:1']", "10.0.0.1/24", "10.0.0.1/24, gateway: 10.0.0.254"))
	paths(func(p []block.Path) bool { return len(p) == 2 && p[1].Why != "" })
	require.Equal(t, 1, target.Logins(), "the connection has outlived the change of its network")
	require.NoError(t, nodetest.Replace(t, n, "[10.0.0.2, '10.0.0.2:1']", "10.0.0.2", "(hidden)", "a wrong secret"))
	paths(func(p []block.Path) bool { return len(p) == 1 })
	target.Drop()
	paths(func(p []block.Path) bool {
		return strings.Contains(p[0].Why, iscsi.ErrAuth.Error())
	})
	require.NoError(t, nodetest.Replace(t, n, "(hidden)", "nobody sees this"))
	paths(func(p []block.Path) bool { return p[0].State == "active" })
	require.NoError(t, n.VMs.List()[0].Stop())
}
