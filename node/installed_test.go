package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/storage/block"
)

// TestBootFromTheDisk: without a kernel a VM starts what is on its first disk, and what the
// guest has installed meanwhile when it resets itself.
func TestBootFromTheDisk(t *testing.T) {
	first, second := nodetest.Installed(t, "talk"), nodetest.Installed(t, "crash")
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		m.Write(t, first, 0)
		m.AddDisk(mib)
		n, err := m.NewNode(t, `
vms:
  - {name: web, memory: 8M, disks: [{device: sda}], cloud-init: {}}
  - {name: empty, memory: 8M, autostart: false, disks: [{device: sdb}, {ram: 4M}]}
`)
		require.NoError(t, err)
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		require.Equal(t, "ready\r\n", nodetest.Output(v))
		require.Contains(t, nodetest.Logged(n), `info VM web: device sda boots "The one": "/boot/talk" of the whole disk`)
		v.Terminal().Type([]byte("R"))
		synctest.Wait()
		require.Equal(t, "ready\r\nready\r\n", nodetest.Output(v))
		m.Write(t, second, 0)
		v.Terminal().Type([]byte("R"))
		synctest.Wait()
		require.Equal(t, hv.CauseShutdown, v.Status().Reason.Cause)

		e, _ := n.VMs.Find("empty")
		err = e.Start()
		require.ErrorIs(t, err, hv.ErrDisk)
		require.EqualError(t, err, "VM empty: cannot boot from the disk: device sdb: it has no Linux that can be started: the whole disk has nothing; "+
			"it takes an installed Linux with /boot on ext4, or a kernel that the VM's definition names")
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free, "nothing is left of it")
	})
}

// TestInstalledMovesAndReverts: after a move and after a snapshot came back, a reset reads
// the disk that the VM then has.
func TestInstalledMovesAndReverts(t *testing.T) {
	disk := nodetest.Installed(t, "talk")
	synctest.Test(t, func(t *testing.T) {
		first, second := nodetest.WithPool(t, `
node: {name: first, state: sdb}
pools: [{name: main, device: sda}]
vms: [{name: web, memory: 8M, disks: [{volume: main/web}]}]
`), nodetest.WithPool(t, `
node: {name: second, state: sdb}
pools: [{name: main, device: sda}]
vms: [{name: own, memory: 8M, kernel: talk}]
`)
		p, _ := first.Pools.Find("main")
		open, err := p.Use()
		require.NoError(t, err)
		require.NoError(t, open.Create("web", uint64(len(disk))))
		d, err := open.Volume("web")
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(d, disk, 0))
		require.NoError(t, d.Close())
		v, _ := first.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, nodetest.Take(t, first, "web", "early", false))
		v.Terminal().Type([]byte("abc"))
		synctest.Wait()
		require.Equal(t, "ready\r\nabc", nodetest.Output(v))
		require.NoError(t, nodetest.Revert(t, first, "web", "early"))
		require.NoError(t, v.Reset())
		synctest.Wait()
		require.Contains(t, nodetest.Output(v), "abcready\r\n")
		require.NoError(t, first.Snapshots.Delete("web", "early"))

		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{}))
		w, err := second.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, w.Reset())
		synctest.Wait()
		require.Equal(t, "ready\r\n", nodetest.Output(w))
	})
}
