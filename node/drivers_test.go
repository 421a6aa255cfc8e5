package node_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/driverpack"
	"ringo/internal/passthrough"
	"ringo/network/ether"
	"ringo/node"
	"ringo/node/inventory"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

func TestLateDevices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		m.Host.NICs, m.Host.Disks = nil, nil
		n, err := m.NewNode(t, "networks: [{name: lan, uplinks: [eth0]}]\n")
		require.ErrorContains(t, err, "goes on without the uplink eth0")
		defer n.Close()
		links, _ := nodetest.Patches()
		known, other := ether.MAC{2, 5: 1}, ether.MAC{2, 5: 2}
		records := []inventory.Name{{Name: "eth0", ID: known.String(), Count: 1}}
		require.Equal(t, "eth1", n.Networks.AddNIC(network.NIC{PCI: "0000:02:00.0", MAC: other, Link: links[0]}, records), "eth0 is another's")
		require.Empty(t, n.Networks.List()[0].Uplinks)
		require.Equal(t, "eth0", n.Networks.AddNIC(network.NIC{MAC: known, Link: links[1]}, records))
		require.Equal(t, []string{"eth0"}, n.Networks.List()[0].Uplinks)
		lan := n.Networks.List()[0]
		n.Networks.RemoveNICs("0000:02:00.0")
		require.Len(t, n.Networks.NICs(), 1)
		require.NoError(t, n.Networks.Apply(n.Config.Bundle().Networks))
		require.Same(t, lan, n.Networks.List()[0], "its bond goes on")

		require.Equal(t, "sda", n.Disks.Add(hostdisk.Disk{Driver: "late", Disk: nodetest.NewDisk("one")}))
		require.Equal(t, "sdb", n.Disks.Add(hostdisk.Disk{Driver: "late", Disk: nodetest.NewDisk("two")}))
		at, err := n.Disks.Find("serial-two")
		require.NoError(t, err)
		require.Equal(t, "sdb", at.String())
	})
}

// brokenRAID is a machine with a RAID controller that cannot be claimed.
type brokenRAID struct{}

func (brokenRAID) Devices() []passthrough.Device {
	return []passthrough.Device{{Address: "0000:01:00.0", Vendor: 0x1000, Product: 0x79, Class: 0x010400}}
}

func (brokenRAID) Claim(passthrough.Claim) (passthrough.Assignment, error) {
	return nil, errors.New("it does not come back from its reset")
}

func packOf(t *testing.T, release string) []byte {
	d := driverpack.Description{Release: release, Drivers: map[string][]string{"megaraid_sas": {"1000:"}}}
	pack, err := driverpack.Write(d, nil, []byte("kernel"), []byte("initramfs"), nil)
	require.NoError(t, err)
	return pack
}

// TestPackInAVolume: the pack of node.drivers starts a driver VM, and the node waits for a disk that may be
// behind it.
func TestPackInAVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, pack := nodetest.NewMachine(t, 64*mib), packOf(t, "stored")
		m.Host.Memory, m.Host.PCI = 1024*mib, brokenRAID{}
		require.NoError(t, pool.Create(m.Host.Disks[0].Disk, 0))
		n, err := m.NewNode(t, "pools: [{name: main, device: sda}]\n")
		require.NoError(t, err)
		require.Contains(t, n.Problems()[0].Text, "has no driver pack")
		volumes, _, err := n.Pools.Volume("main/drivers")
		require.NoError(t, err)
		require.NoError(t, volumes.Import("drivers", 4096, bytes.NewReader(append(pack, make([]byte, 4096-len(pack))...))))
		require.NoError(t, n.Close())

		began := time.Now()
		n, err = m.NewNode(t, "node: {drivers: main/drivers}\npools: [{name: main, device: sda}, {name: far, device: serial-far}]\n")
		require.ErrorContains(t, err, "serial-far")
		defer n.Close()
		require.GreaterOrEqual(t, time.Since(began), node.DriverWait)
		require.Equal(t, "stored", n.DriverVMs.VMs()[0].Pack.Release)
		require.Contains(t, n.Problems()[0].Text, "does not come back")
	})
}

func TestUpdateCarriesThePack(t *testing.T) {
	const slotSize = 4096
	data := mediumtest.DiskWith(t, "boot/pack_b", string(make([]byte, slotSize)))
	image := mediumtest.Image(7, 9000)
	running := packOf(t, "running")
	next := packOf(t, "next")
	synctest.Test(t, func(t *testing.T) {
		m, disk := nodetest.NewMachine(t, 64*mib), ram.NewBytes(data, false)
		m.Host.Memory = 1024 * mib
		m.Host.PCI = brokenRAID{}
		m.Host.DriverPack = running
		m.Host.Slot = "b"
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Disk: disk})
		n, err := m.NewNode(t, "node: {name: first}\n")
		require.NoError(t, err)
		defer n.Close()
		go n.Prove(func() bool { return true })
		time.Sleep(3 * node.ProofTime)
		boot, err := medium.Open(disk)
		require.NoError(t, err)
		usual, _ := boot.Default()
		require.Equal(t, "a", usual, "an image whose driver VM fails is not kept")

		require.NoError(t, n.Update(image))
		require.True(t, bytes.Contains(data, running))
		require.NoError(t, n.Update(slices.Concat(image, next)))
		require.True(t, bytes.Contains(data, next) && !bytes.Contains(data, running))
		next[0]++
		require.ErrorIs(t, n.Update(slices.Concat(image, next)), driverpack.ErrDamaged)
	})
}
