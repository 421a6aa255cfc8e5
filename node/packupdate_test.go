package node_test

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/driverpack"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

// onTrial starts a node from its slot b, and returns what reports the usual slot.
func onTrial(t *testing.T, data []byte, change func(*node.Host)) (n *node.Node, usual func() string) {
	m, disk := nodetest.NewMachine(t, 64*mib), ram.NewBytes(bytes.Clone(data), false)
	m.Host.Memory = 1024 * mib
	m.Host.PCI = brokenRAID{}
	m.Host.DriverPack = packOf(t, "running")
	m.Host.Slot = "b"
	m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Disk: disk})
	change(&m.Host)
	n, err := m.NewNode(t, "node: {name: first}\n")
	require.NoError(t, err)
	return n, func() string {
		boot, err := medium.Open(disk)
		require.NoError(t, err)
		slot, _ := boot.Default()
		return slot
	}
}

// An image that cannot read its pack has no driver VM that could fail.
func TestUpdateWithUnreadablePackIsNotKept(t *testing.T) {
	data := mediumtest.DiskWith(t, "boot/pack_a", string(make([]byte, 4096)))
	for _, c := range []struct {
		name, usual string
		change      func(*node.Host)
	}{
		{"damaged", "a", func(h *node.Host) { h.DriverPack[0]++ }},
		{"of a later version", "a", func(h *node.Host) { h.DriverPack[len(h.DriverPack)-20]++ }},
		{"damaged, and no card needs it", "b", func(h *node.Host) {
			h.DriverPack[0]++
			h.PCI = nil
		}},
		{"none", "b", func(h *node.Host) { h.DriverPack = nil }},
	} {
		synctest.Test(t, func(t *testing.T) {
			n, usual := onTrial(t, data, c.change)
			defer n.Close()
			go n.Prove(func() bool { return true })
			time.Sleep(2 * node.ProofTime)
			require.Equal(t, c.usual, usual(), c.name)
		})
	}
}

func TestUpdateRefusesAPackWithoutADriverInUse(t *testing.T) {
	data := mediumtest.DiskWith(t, "boot/pack_a", string(make([]byte, 4096)))
	pack, err := driverpack.Write(driverpack.Description{}, nil, []byte("kernel"), []byte("initramfs"), nil)
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		n, _ := onTrial(t, data, func(*node.Host) {})
		defer n.Close()
		require.ErrorContains(t, n.Update(slices.Concat(mediumtest.Image(7, 9000), pack)), "no driver for the RAID adapter 0000:01:00.0")
	})
}

// The pack also reads the files in backups.
func TestANodeWithoutDriverVMsKeepsItsPack(t *testing.T) {
	running := packOf(t, "running")
	for want, image := range map[bool][]byte{true: mediumtest.Image(7, 16<<10), false: mediumtest.EarlierImage(7, 16<<10)} {
		data := mediumtest.DiskWith(t, "boot/pack_b", string(make([]byte, 4096)))
		synctest.Test(t, func(t *testing.T) {
			m := nodetest.NewMachine(t, 64*mib)
			m.Host.DriverPack, m.Host.Slot = running, "a"
			m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Disk: ram.NewBytes(data, false)})
			n, err := m.NewNode(t, "node: {name: first}\n")
			require.NoError(t, err)
			defer n.Close()
			require.NoError(t, n.Update(image))
			require.Equal(t, want, bytes.Contains(data, running))
		})
	}
}
