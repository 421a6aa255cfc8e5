package node_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/pool"
)

// breakJournal leaves nothing of a pool but its two headers.
func (r *rack) breakJournal(d *hostDisk) {
	require.NoError(r.t, block.WriteAt(d, make([]byte, d.Info().Size-2*4096), 4096))
}

func TestDamagedPoolTakesTheNameOfAGuestsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		spare, web, main, kept := newDisk(""), newDisk(""), newDisk(""), newDisk("")
		r.install(spare, web, main, kept)
		r.breakJournal(main)
		require.ErrorContains(t, r.boot(enumerated, spare, main, web, kept), "pool main")
		require.ErrorContains(t, r.use("web", 2), "sdb holds a storage pool")
	})
}

func TestGuestsDiskBecomesAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		disks := []*hostDisk{newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")}
		r.install(disks...)
		require.NoError(t, pool.Create(disks[1], 0))
		require.NoError(t, r.boot(strings.Replace(enumerated, "sdc", "serial-web", 1), disks...))
		require.NoError(t, r.boot(enumerated, disks...))
		require.ErrorContains(t, r.use("web", 2), "holds a storage pool")
	})
}

func TestUnreadableDiskMayHoldAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		unreadable := &faulty.Injector{Disk: newDisk("")}
		unreadable.Fail(block.ErrMedium)
		require.NoError(t, r.boot(onSda, &hostDisk{Disk: unreadable}))
		require.ErrorContains(t, r.use("web", 1), "may hold a pool")
	})
}

func TestClonesOfAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		spare, web, main, kept := newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")
		r.install(spare, web, main, kept)
		first, second := r.clone(main, "first"), r.clone(main, "second")
		require.NoError(t, r.boot(enumerated, spare, web, first, kept, main))
		require.Contains(t, r.Devices(), hostdisk.Device{Name: "sdc", Stable: []string{"serial-main"}, Info: main.Info(), User: "pool main"})
		require.ErrorContains(t, r.boot(enumerated, spare, web, first, kept, second), "sdc was the disk serial-main")
		require.NoError(t, r.boot(enumerated, spare, web, first, kept))
	})
}

// TestSealFollowsTheBundle: without keys it is made of ringo.yaml.
func TestSealFollowsTheBundle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		spare, web, main, kept := newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")
		r.install(spare, web, main, kept)
		const next = enumerated + "# another bundle\n"
		require.NoError(t, r.boot(next, spare, web, main, kept))
		require.NoError(t, r.boot(next, web, main, kept))
		require.Len(t, r.VMs.List(), 2)
	})
}

func TestVMThatIsLeftOutKeepsItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const without = "node: {state: serial-kept}\n" + one
		const with = "node: {state: serial-kept}\nvms: [{name: demo, memory: 8M, kernel: deaf}]"
		r, web, other, kept := newRack(t), newDisk("web"), newDisk("other"), newDisk("kept")
		require.NoError(t, r.boot(with, web, other, kept))
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: deaf, disks: [{device: sda}]}"), ""))
		require.ErrorContains(t, r.boot(without, web, other, kept), "left out")
		require.NoError(t, r.boot(with, other, web, kept))
		require.NoError(t, r.use("web", 1))
		require.EqualValues(t, 1, r.written(web))
	})
}
