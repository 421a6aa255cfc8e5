package node_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/state"
)

func TestNamesKeepTheirDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t).WithKeys("../api/keys/testdata/ringo-1.keys")
		spare := nodetest.NewDisk("spare")
		web := nodetest.NewDisk("web")
		main := nodetest.NewDisk("main")
		kept := nodetest.NewDisk("kept")
		r.Install(spare, web, main, kept)
		for i, disks := range [][]*nodetest.Disk{{web, main, kept}, {nodetest.NewDisk("new"), spare, web, main, kept}, {kept, main, web, spare}} {
			require.NoError(t, r.Boot(nodetest.Enumerated+strings.Repeat("# another bundle\n", i), disks...))
			require.Len(t, r.VMs.List(), 2)
			require.NoError(t, r.Use("web", byte(10+i)))
			require.EqualValues(t, 10+i, r.Written(web))
			require.Contains(t, r.Devices(), hostdisk.Device{Name: "sdc", Stable: []string{"serial-main"}, Info: main.Info(), User: "pool main"})
		}
	})
}

func TestReplacedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		spare := nodetest.NewDisk("spare")
		main := nodetest.NewDisk("main")
		kept := nodetest.NewDisk("kept")
		next := nodetest.NewDisk("next")
		r.Install(spare, nodetest.NewDisk("web"), main, kept)
		require.NoError(t, r.Boot(nodetest.Enumerated, spare, next, main, kept))
		require.Regexp(t, `sdb was the disk serial-web.*ringo.yaml.*sde \(serial-next\)`, r.Use("web", 2).Error())
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{device: sde}]}"), store.Any))
		require.NoError(t, r.Use("web", 2))
		require.NoError(t, r.Boot(nodetest.Enumerated, spare, next, main, kept))
		require.NoError(t, r.Use("web", 3))
		require.EqualValues(t, 3, r.Written(next))
	})
}

func TestDisksThatAreAlike(t *testing.T) {
	for _, serial := range []string{"", "twin"} {
		synctest.Test(t, func(t *testing.T) {
			r := nodetest.NewRack(t)
			spare := nodetest.NewDisk(serial)
			web := nodetest.NewDisk(serial)
			main := nodetest.NewDisk(serial)
			kept := nodetest.NewDisk(serial)
			r.Install(spare, web, main, kept)
			require.NoError(t, r.Boot(nodetest.Enumerated, spare, web, main, kept))
			require.NoError(t, r.Use("web", 2))

			require.NoError(t, r.Boot(nodetest.Enumerated, web, main, kept), "the pool is found by its header")
			require.Len(t, r.VMs.List(), 2, "so are the settings")
			require.ErrorContains(t, r.Use("web", 3), "cannot be told from others")

			require.NoError(t, r.Boot(nodetest.Enumerated, spare, main, web, kept))
			require.ErrorContains(t, r.Use("web", 3), "pool main has sdb")
		})
	}
}

func TestNoVMGetsAPoolOrSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ofPool, ofSettings, divided := nodetest.NewDisk(""), nodetest.NewDisk(""), nodetest.NewDisk("")
		require.NoError(t, pool.Create(ofPool, 0))
		_, err := state.Create(ofSettings)
		require.NoError(t, err)
		p := part.Partition{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: mib, Size: 6 * mib}
		require.NoError(t, part.Write(divided, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{p}}))
		inner, err := p.Open(divided)
		require.NoError(t, err)
		require.NoError(t, pool.Create(inner, 0))
		r := nodetest.NewRack(t)
		for d, want := range map[*nodetest.Disk]string{ofPool: "sda holds a storage pool", ofSettings: "sda holds a node's settings", divided: "sda1 holds a storage pool"} {
			require.NoError(t, r.Boot("vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: sda}]}]", d))
			require.ErrorContains(t, r.Use("web", 1), want)
		}
		err = r.Boot("pools: [{name: main, device: sdb}]", ofPool)
		require.ErrorContains(t, err, "sda holds a pool that is not in use")
	})
}

// TestHeadersOfAGuest: they neither lock the guest out nor pass for the node's.
func TestHeadersOfAGuest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t).WithKeys("../api/keys/testdata/ringo-1.keys")
		spare := nodetest.NewDisk("spare")
		web := nodetest.NewDisk("web")
		main := nodetest.NewDisk("main")
		kept := nodetest.NewDisk("kept")
		r.Install(spare, web, main, kept)

		require.NoError(t, pool.Create(web, 0))
		require.ErrorContains(t, r.Boot(nodetest.Enumerated, spare, kept, web), "sdc was the disk serial-main")
		require.NoError(t, r.Use("web", 2))

		// The settings of a node that has the same ringo.yaml, and no keys.
		other, forged := nodetest.NewRack(t), nodetest.NewDisk("")
		other.Install(nodetest.NewDisk("1"), nodetest.NewDisk("2"), nodetest.NewDisk("3"), forged)
		require.NoError(t, other.Editor.Delete("web", store.Any))
		web.Disk = forged.Disk
		require.NoError(t, r.Boot(nodetest.Enumerated, spare, main, kept, web))
		require.NoError(t, r.Use("web", 3))
		require.NoError(t, r.Boot(nodetest.Enumerated, spare, web, main, nodetest.NewDisk("blank")))
		require.Contains(t, strings.Join(nodetest.Logged(r.Node), "\n"), "sdb (serial-web) holds settings that may be this node's")
		_, err := r.VMs.Find("added")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
	})
}

func TestGuestKeepsItsDiskUnderAnotherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		disks := []*nodetest.Disk{nodetest.NewDisk("spare"), nodetest.NewDisk("web"), nodetest.NewDisk("main"), nodetest.NewDisk("kept")}
		r.Install(disks...)
		require.NoError(t, pool.Create(disks[1], 0))
		require.NoError(t, r.Boot(strings.Replace(nodetest.Enumerated, "sdb", "serial-web", 1), disks...))
		require.NoError(t, r.Use("web", 2))
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{device: sdb}]}"), store.Any))
		require.NoError(t, r.Use("web", 3))
	})
}

// TestNoAutostartWithoutSettingsAndPool: a VM of the bundle may be the cluster's by now.
func TestNoAutostartWithoutSettingsAndPool(t *testing.T) {
	for device, want := range map[string]hv.State{"sda": hv.StateRunning, "serial-dead": hv.StateCreated} {
		synctest.Test(t, func(t *testing.T) {
			n, _ := nodetest.NewMachine(t, 64*mib).NewNode(t, "node: {state: serial-gone}\npools: [{name: main, device: "+device+"}]\n"+
				"vms: [{name: web, memory: 8M, kernel: talk}]\n")
			n.Autostart()
			require.Equal(t, want, n.VMs.List()[0].Status().State, "with the pool on %s", device)
			require.NoError(t, n.Close())
		})
	}
}
