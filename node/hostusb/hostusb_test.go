package hostusb_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/usb/registry"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/vm"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

var stick = registry.Identity{Vendor: 1, Product: 2}

const config = `
node: {state: serial-state}
pools: [{name: main, device: serial-pool}]
vms:
- {name: web, memory: 8M, machine: ringo-3, kernel: talk, usb: [{id: "0001:0002"}], disks: [{volume: main/web}]}
- {name: rival, memory: 8M, kernel: talk, usb: [{port: 00:14.0/3}]}
- {name: broken, memory: 8M, kernel: broken, usb: [{port: 00:14.0/3}]}
- {name: raw, memory: 8M, kernel: talk, disks: [{device: serial-raw}]}
`

type site struct {
	*nodetest.Rack
	bus  nodetest.USB
	pool *nodetest.Disk
}

// boot starts a node whose settings and pool are on sticks that connect late.
func boot(t *testing.T) *site {
	s := &site{Rack: nodetest.NewRack(t), pool: nodetest.NewDisk("pool")}
	s.Machine = nodetest.NewMachine(t, 128<<20)
	s.Host.USB = &s.bus
	time.AfterFunc(5*time.Second, func() { s.bus.Plug("1", stick, nodetest.NewDisk("state")) })
	time.AfterFunc(20*time.Second, func() { s.bus.Plug("2", stick, s.pool) })
	require.ErrorContains(t, s.Boot(config), "pool create main")
	require.NoError(t, s.Config.Store().Err())
	require.Equal(t, node.USBWait, s.Uptime().Truncate(time.Second), "serial-raw does not come")
	p, err := s.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	open, err := p.Use()
	require.NoError(t, err)
	require.NoError(t, open.Create("web", 256<<10))
	return s
}

func (s *site) vm(name string) *vm.VM {
	v, err := s.VMs.Find(name)
	require.NoError(s.T, err)
	return v
}

// at returns the owner, the disks and the refusal of the device at a port.
func (s *site) at(path string) string {
	synctest.Wait()
	for _, d := range s.USB.Devices() {
		if d.Path == path {
			return strings.TrimSpace(s.USB.Owner(d) + strings.Join(s.USB.DiskNames(d), "") + " " + s.USB.Refusal(d))
		}
	}
	return ""
}

func TestADeviceHasOneOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := boot(t)
		s.bus.Plug("3", stick, nodetest.NewDisk("data"))
		require.Error(t, s.vm("broken").Start())
		require.Equal(t, "sdc", s.at("3"))
		require.NoError(t, s.vm("web").Start())
		require.Equal(t, "web", s.at("3"))
		require.Len(t, s.Disks.List(), 2)

		s.bus.Unplug("3")
		s.bus.Plug("3", stick, nodetest.NewDisk("data"))
		require.Equal(t, "web", s.at("3"))
		require.NoError(t, s.vm("rival").Start())
		require.NoError(t, s.vm("web").Reset())
		require.Equal(t, "web", s.at("3"))
		require.Contains(t, strings.Join(nodetest.Logged(s.Node), "\n"), "VM rival: waits for the USB device at 0000:00:14.0/3: VM web has it")

		require.NoError(t, nodetest.Replace(t, s.Node, `usb: [{id: "0001:0002"}], `, ""))
		require.Equal(t, "rival", s.at("3"))
		require.NotNil(t, s.vm("web").Next(), "the guest keeps the controller")
		require.ErrorIs(t, nodetest.Take(t, s.Node, "web", "a", false), vm.ErrAssignedUSB)
		require.NoError(t, s.vm("web").Reset())
		require.NoError(t, s.vm("rival").Stop())
		require.Equal(t, "sdc", s.at("3"))
		require.Nil(t, s.vm("web").Next())
		require.NoError(t, s.Snapshots.Check("web", "a", false))

		s.bus.Unplug("3")
		synctest.Wait()
		require.Len(t, s.Disks.List(), 2)
	})
}

func TestWhatAVMWithADeviceCannotDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := boot(t)
		require.ErrorContains(t, nodetest.Clone(t, s.Node, "web", "copy"), "the USB device 0001:0002 cannot be copied")
		require.NoError(t, s.vm("web").Start())
		require.ErrorIs(t, s.Hibernation.CheckHibernate(s.vm("web")), vm.ErrAssignedUSB)
		require.NoError(t, nodetest.Take(t, s.Node, "web", "a", true))
	})
}

func TestTheNodeKeepsItsDisks(t *testing.T) {
	medium := mediumtest.Disk(t)
	synctest.Test(t, func(t *testing.T) {
		s := boot(t)
		require.NoError(t, s.vm("web").Start())
		s.bus.Plug("3", stick, ram.NewBytes(medium, false))
		s.bus.Plug("4", stick, nodetest.NewDisk("raw"))
		s.bus.Plug("5", stick, nodetest.NewDisk("blank"), s.CloneDisk(s.pool, "foreign"))
		for path, why := range map[string]string{"1": "sda is used by", "2": "used by pool main", "3": "boot medium", "4": "VM raw", "5": "holds a storage pool"} {
			require.Contains(t, s.at(path), why)
		}
		require.Contains(t, s.at("5"), "ringoctl disk wipe")
		s.bus.Unplug("2")
		s.bus.Plug("2", stick, s.pool)
		require.Equal(t, "it was unplugged while the node used it as a disk", s.at("2"))

		require.NoError(t, s.vm("raw").Start())
		s.bus.Unplug("4")
		s.bus.Plug("4", stick, nodetest.NewDisk("raw"))
		synctest.Wait()
		require.NoError(t, s.vm("raw").Stop())
		time.Sleep(time.Minute)
		require.Contains(t, s.at("4"), "VM raw")
	})
}

func TestAGuestsDiskCannotPoseAsTheBootDisk(t *testing.T) {
	forged := mediumtest.Disk(t)
	synctest.Test(t, func(t *testing.T) {
		r, bus := nodetest.NewRack(t), &nodetest.USB{}
		r.Host.USB, r.Host.Slot, r.Host.Boot.Passed = bus, "a", []byte("keys")
		bus.Plug("1", stick, ram.NewBytes(forged, false))
		require.NoError(t, r.Boot("node: {name: a}"))
		require.Len(t, r.Disks.List(), 1)
		require.ErrorIs(t, r.Update(mediumtest.Image(7, 9000)), node.ErrNoMedium)
	})
}
