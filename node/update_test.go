package node_test

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

func TestUpdate(t *testing.T) {
	data, forged := mediumtest.DiskWith(t, "boot/bundle", "keys"), mediumtest.Disk(t)
	disk := ram.NewBytes(data, false)
	boot := func(t *testing.T, slot string) *node.Node {
		m := nodetest.NewMachine(t, 64*mib)
		m.Host.Slot, m.Host.Boot.Passed = slot, []byte("keys")
		m.Host.Disks = append(m.Host.Disks,
			hostdisk.Disk{Name: "sdb", Disk: disk},
			hostdisk.Disk{Name: "sdc", Disk: ram.NewBytes(forged, false)},                                   // an earlier guest has written it
			hostdisk.Disk{Name: "sdd", Driver: "usb-storage", Disk: ram.NewBytes(bytes.Clone(data), false)}) // the installer
		n, err := m.NewNode(t, "node: {name: first}\n")
		require.NoError(t, err)
		return n
	}
	yes := func() bool { return true }
	m, err := medium.Open(disk)
	require.NoError(t, err)
	is := func(usual, next string) {
		t.Helper()
		a, _ := m.Default()
		b, _ := m.Next()
		require.Equal(t, []string{usual, next}, []string{a, b})
	}
	synctest.Test(t, func(t *testing.T) {
		n := boot(t, "a")
		require.ErrorIs(t, n.Update(make([]byte, 9000)), medium.ErrNotRingo)
		is("a", "a")
		require.NoError(t, n.Update(mediumtest.Image(7, 9000)))
		require.True(t, bytes.Contains(data, mediumtest.Image(7, 9000)))
		is("a", "b")
		n.Prove(yes) // the old one has nothing to prove
		is("a", "b")
		require.NoError(t, n.Close())
	})
	require.NoError(t, m.Keep(0)) // GRUB has taken the note out
	synctest.Test(t, func(t *testing.T) {
		n := boot(t, "b")
		go n.Prove(func() bool { return false })
		time.Sleep(time.Hour)
		is("a", "a") // it has not joined its cluster
		go n.Prove(yes)
		time.Sleep(node.ProofTime - time.Second)
		is("a", "a")
		require.False(t, n.Pools.AllowsPartialExtents(), "the old image could not open the pools")
		time.Sleep(2 * time.Second)
		is("b", "b")
		require.True(t, n.Pools.AllowsPartialExtents())
		require.NoError(t, n.Close())
	})
	synctest.Test(t, func(t *testing.T) {
		n := boot(t, "")
		require.ErrorIs(t, n.Update(mediumtest.Image(7, 9000)), node.ErrNoMedium)
		n.Prove(yes)
		require.NoError(t, n.Close())
	})
}

// TestOtherInstallationIsLeftAlone boots from a stick on a machine whose own disk has an installation.
func TestOtherInstallationIsLeftAlone(t *testing.T) {
	installed := mediumtest.DiskWith(t, "boot/bundle", "installed\x00\x00\x00")
	m, err := medium.Open(ram.NewBytes(installed, false))
	require.NoError(t, err)
	require.NoError(t, m.Keep(1))
	before, stick := bytes.Clone(installed), mediumtest.DiskWith(t, "boot/ringo.bundle", "stick")
	for _, reachable := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := nodetest.NewMachine(t, 64*mib)
			m.Host.Slot, m.Host.Boot.Passed = "a", []byte("stick")
			m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Disk: ram.NewBytes(installed, false)})
			if reachable {
				m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdc", Driver: "usb-storage", Disk: ram.NewBytes(stick, false)})
			}
			n, err := m.NewNode(t, "node: {name: first}\n")
			require.NoError(t, err)
			defer n.Close()
			n.Prove(func() bool { return true })
			require.True(t, bytes.Equal(before, installed), "its default slot has changed")
			err = n.Update(mediumtest.Image(7, 9000))
			require.True(t, bytes.Equal(before, installed), "its image was replaced")
			if !reachable {
				require.ErrorIs(t, err, node.ErrNoMedium)
				return
			}
			require.NoError(t, err)
			require.True(t, bytes.Contains(stick, mediumtest.Image(7, 9000)))
		})
	}
}

// TestStockImageOnCD: only a node with a bundle warns that it cannot find its boot disk.
func TestStockImageOnCD(t *testing.T) {
	for _, bundle := range [][]byte{nil, make([]byte, 2*mib), []byte("installed")} { // the stock image passes zeros
		synctest.Test(t, func(t *testing.T) {
			m := nodetest.NewMachine(t, 64*mib)
			m.Host.Slot, m.Host.Boot.Passed = "a", bundle
			n, err := m.NewNode(t, "node: {name: first}\n")
			require.NoError(t, err)
			defer n.Close()
			n.Prove(func() bool { return true })
			warned := false
			for _, e := range n.Log.Since(0) {
				warned = warned || strings.Contains(e.Text, "cannot be made the default")
			}
			require.Equal(t, string(bundle) == "installed", warned)
		})
	}
}

// The node runs from a stick with the stock image, whose blank bundle any guest knows.
func TestGuestsDiskIsNoBootDiskOfAStockImage(t *testing.T) {
	blank := make([]byte, 4096)
	stick, forged := mediumtest.DiskWith(t, "boot/bundle", string(blank)), mediumtest.Disk(t)
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		raw := &faulty.Injector{Disk: ram.NewBytes(make([]byte, 8*mib), false)}
		m.Host.Slot, m.Host.Boot.Passed = "a", blank
		m.Host.Disks = append(m.Host.Disks,
			hostdisk.Disk{Name: "sdb", Disk: raw},
			hostdisk.Disk{Name: "sdc", Driver: "usb-storage", Disk: ram.NewBytes(stick, false)})
		n, err := m.NewNode(t, "vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: sdb}]}]\n")
		require.NoError(t, err)
		v, err := n.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, v.Start())
		require.NoError(t, block.WriteAt(v.Backends().Disk(0), forged, 0))

		written := raw.Count(block.Write)
		require.NoError(t, n.Update(mediumtest.Image(7, 9000)))
		assert.Equal(t, written, raw.Count(block.Write), "the update has gone to the disk of a running guest")
		require.NoError(t, v.Stop())
		assert.NoError(t, v.Start(), "the guest has lost its disk")
	})
}
