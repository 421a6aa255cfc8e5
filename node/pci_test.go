package node_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/passthrough"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/vm"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

const withGPU = `
node:
  state: sdb
  pci:
  - {name: gpu, address: "01:00.0", id: "10de:2204"}
  - {name: sound, address: "01:00.1"}
  - {name: moved, address: "02:00.0", id: "8086:10fb"}
pools: [{name: main, device: sda}]
vms:
- {name: web, memory: 8M, kernel: talk, pci: [{device: gpu}], disks: [{volume: main/web}]}
- {name: rival, memory: 8M, kernel: talk, pci: [{device: sound}]}
- {name: broken, memory: 8M, kernel: broken, pci: [{device: gpu}]}
- {name: brief, memory: 8M, kernel: talk, pci: [{device: gpu}]}
- {name: stray, memory: 8M, kernel: talk, pci: [{device: moved}]}
`

// pciMachine has a graphics card with two functions, and three disks with a controller each.
func pciMachine(t *testing.T) (*nodetest.Machine, *nodetest.PCI) {
	m := nodetest.NewMachine(t, 128<<20)
	m.AddDisk(1 << 20)
	m.AddDisk(1 << 20)
	all := []passthrough.Device{
		{Address: "0000:01:00.0", Vendor: 0x10de, Product: 0x2204, Group: 1}, {Address: "0000:01:00.1", Group: 1}, {Address: "0000:02:00.0", Vendor: 1, Product: 2, Group: 2},
	}
	for i, address := range []string{"0000:03:00.0", "0000:04:00.0", "0000:05:00.0"} {
		m.Host.Disks[i].PCI = address
		all = append(all, passthrough.Device{Address: address, Group: 3 + i, Driver: "nvme", Refusal: "Ringo's driver nvme uses it"})
	}
	return m, m.AddPCI(all...)
}

func pciNode(t *testing.T, m *nodetest.Machine) *node.Node {
	n, err := m.NewNode(t, withGPU)
	require.ErrorContains(t, err, "pool create main")
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	open, err := p.Use()
	require.NoError(t, err)
	require.NoError(t, open.Create("web", 256<<10))
	return n
}

func TestAVMHasItsDevicesWhileItIsOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, pci := pciMachine(t)
		n := pciNode(t, m)
		named := func(name string) *vm.VM {
			v, err := n.VMs.Find(name)
			require.NoError(t, err)
			return v
		}
		owner := func() string {
			synctest.Wait()
			return pci.Devices()[0].Owner
		}
		require.Error(t, named("broken").Start())
		require.Empty(t, owner())
		require.NoError(t, named("brief").Start())
		require.Equal(t, "VM brief", owner())
		require.NoError(t, named("brief").Shutdown())
		require.Empty(t, owner())
		require.ErrorContains(t, named("stray").Start(), "is a 0001:0002, and node.pci expects a 8086:10fb")

		web := named("web")
		require.NoError(t, web.Start())
		require.Equal(t, "VM web", owner())
		require.ErrorContains(t, named("rival").Start(), "VM web has it")
		require.NoError(t, web.Reset())
		require.Equal(t, "VM web", owner())
		require.Equal(t, 2, strings.Count(nodetest.Output(web), "ready"))

		require.ErrorIs(t, n.Snapshots.Check("web", "a", false), vm.ErrAssigned)
		require.ErrorIs(t, nodetest.Take(t, n, "web", "a", false), vm.ErrAssigned)
		require.NoError(t, nodetest.Take(t, n, "web", "a", true))
		require.Equal(t, hv.StateRunning, web.Status().State)
		require.NoError(t, nodetest.Revert(t, n, "web", "a"))
		require.Empty(t, owner())
		require.ErrorContains(t, nodetest.Clone(t, n, "web", "copy"), "gpu is a PCI device of the machine")
		require.NoError(t, named("rival").Start())
	})
}

func TestNoEntryTakesTheBootDiskOrTheScreen(t *testing.T) {
	boot := mediumtest.Disk(t)
	synctest.Test(t, func(t *testing.T) {
		m, _ := pciMachine(t)
		m.Host.Slot, m.Host.Disks[2].Disk = "a", ram.NewBytes(boot, false)
		m.AddPCI(
			passthrough.Device{Address: "0000:05:00.0", Group: 5, Driver: "nvme"},
			passthrough.Device{Address: "0000:06:00.0", Group: 6, Driver: node.ScreenDriver},
		)
		n := pciNode(t, m)
		for address, why := range map[string]string{"0000:05:00.0": "the node boots from its disk sdc", "0000:06:00.0": "the node's screen is on it"} {
			require.ErrorContains(t, n.SetPCI(address, node.PCIChange{Name: "a", Use: bundle.UseVM}), why)
		}
		require.Len(t, n.Disks.List(), 3)
	})
}

func TestAnEntryTakesOnlyAnUnusedDeviceFromItsDriver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, pci := pciMachine(t)
		n := pciNode(t, m)
		require.ErrorContains(t, n.SetPCI("0000:03:00.0", node.PCIChange{Name: "a", Use: bundle.UseVM}), "its disk sda is used by pool main")
		require.ErrorIs(t, n.SetPCI("0000:04:00.0", node.PCIChange{Name: "a", Use: bundle.UseNone}), errdefs.ErrInUse)
		require.ErrorContains(t, n.UnsetPCI("0000:01:00.0"), `node.pci has no device "gpu"`)
		require.Len(t, n.Disks.List(), 3)

		require.NoError(t, n.SetPCI("0000:05:00.0", node.PCIChange{Name: "spare", Use: bundle.UseVM}))
		require.Empty(t, pci.Devices()[5].Driver)
		require.Len(t, n.Disks.List(), 2)

		pci = m.AddPCI(passthrough.Device{Address: "0000:05:00.0", Driver: "nvme"}) // the driver starts before the entry is read
		n, err := nodetest.Restart(t, m, n, withGPU)
		require.NoError(t, err)
		require.Empty(t, pci.Devices()[0].Driver)
		require.Len(t, n.Disks.List(), 2)
		require.NoError(t, n.UnsetPCI("0000:05:00.0"))
		require.Nil(t, n.Config.Node().PCINamed("spare"))
	})
}
