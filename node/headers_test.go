package node_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/pool"
)

// breakJournal leaves nothing of a pool but its two headers.
func breakJournal(t *testing.T, d *nodetest.Disk) {
	require.NoError(t, block.WriteAt(d, make([]byte, d.Info().Size-2*4096), 4096))
}

func TestDamagedPoolTakesTheNameOfAGuestsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		spare := nodetest.NewDisk("")
		web := nodetest.NewDisk("")
		main := nodetest.NewDisk("")
		kept := nodetest.NewDisk("")
		r.Install(spare, web, main, kept)
		breakJournal(t, main)
		require.ErrorContains(t, r.Boot(nodetest.Enumerated, spare, main, web, kept), "pool main")
		require.ErrorContains(t, r.Use("web", 2), "sdb holds a storage pool")
	})
}

func TestGuestsDiskBecomesAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		disks := []*nodetest.Disk{nodetest.NewDisk("spare"), nodetest.NewDisk("web"), nodetest.NewDisk("main"), nodetest.NewDisk("kept")}
		r.Install(disks...)
		require.NoError(t, pool.Create(disks[1], 0))
		require.NoError(t, r.Boot(strings.Replace(nodetest.Enumerated, "sdc", "serial-web", 1), disks...))
		require.NoError(t, r.Boot(nodetest.Enumerated, disks...))
		require.ErrorContains(t, r.Use("web", 2), "holds a storage pool")
	})
}

func TestUnreadableDiskMayHoldAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		unreadable := &faulty.Injector{Disk: nodetest.NewDisk("")}
		unreadable.Fail(block.ErrMedium)
		require.NoError(t, r.Boot(onSda, &nodetest.Disk{Disk: unreadable}))
		require.ErrorContains(t, r.Use("web", 1), "may hold a pool")
	})
}

func TestClonesOfAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		spare := nodetest.NewDisk("spare")
		web := nodetest.NewDisk("web")
		main := nodetest.NewDisk("main")
		kept := nodetest.NewDisk("kept")
		r.Install(spare, web, main, kept)
		first, second := r.CloneDisk(main, "first"), r.CloneDisk(main, "second")
		require.NoError(t, r.Boot(nodetest.Enumerated, spare, web, first, kept, main))
		require.Contains(t, r.Devices(), hostdisk.Device{Name: "sdc", Stable: []string{"serial-main"}, Info: main.Info(), User: "pool main"})
		require.ErrorContains(t, r.Boot(nodetest.Enumerated, spare, web, first, kept, second), "sdc was the disk serial-main")
		require.NoError(t, r.Boot(nodetest.Enumerated, spare, web, first, kept))
	})
}

func TestVMThatIsLeftOutKeepsItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const without = "node: {state: serial-kept}\n" + nodetest.OneVM
		const with = "node: {state: serial-kept}\nvms: [{name: demo, memory: 8M, kernel: deaf}]"
		r := nodetest.NewRack(t)
		web := nodetest.NewDisk("web")
		other := nodetest.NewDisk("other")
		kept := nodetest.NewDisk("kept")
		require.NoError(t, r.Boot(with, web, other, kept))
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: deaf, disks: [{device: sda}]}"), ""))
		require.ErrorContains(t, r.Boot(without, web, other, kept), "left out")
		require.NoError(t, r.Boot(with, other, web, kept))
		require.NoError(t, r.Use("web", 1))
		require.EqualValues(t, 1, r.Written(web))
	})
}
