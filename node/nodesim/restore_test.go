package nodesim

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/backup/catalog"
	"ringo/control/backup/target/targettest"
	"ringo/node"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/medium/mediumtest"
)

var restoreLayout = layout{kind: oneArray, nodes: 3, memory: backupMemory}

// withholdData has the target fail all reads of disks' data until deliver is called.
func (a *restorer) withholdData() (deliver func()) {
	before := a.target.always.Swap(new(targetFault(func(_ context.Context, o targettest.Operation) error {
		if o.Kind == targettest.Get && strings.HasPrefix(o.Name, "packs/") {
			return targettest.ErrVanished
		}
		return nil
	})))
	return func() { a.target.always.Store(before) }
}

func (a *restorer) problems() string {
	health, err := client.Get[v1.Health](a.t.Context(), a.home.api, "/v1/health")
	require.NoError(a.t, err)
	return strings.Join(health.Problems, "\n")
}

func TestALiveRestoreContinuesOnTheNodeThatRecoversItsVM(t *testing.T) {
	scenario(t, restoreLayout, func(t *testing.T, w *world) {
		a := newRestorer(w, poolName+"/"+restoredVM, nil)
		deliver := a.withholdData()
		a.begin()
		written := slices.Repeat([]byte{7}, 256<<10)
		disk := bareVM{a.guest.guest}.disk(0)
		require.NoError(t, block.WriteAt(disk, written, mib))
		require.NoError(t, block.Sync(disk))
		copy(a.content[mib:], written)
		time.Sleep(10 * time.Second) // until the cluster has the VM in its inventory

		lost := a.home
		a.home = w.another(lost)
		lost.cutPower()
		time.Sleep(time.Minute)
		w.must(a.home, http.MethodPost, restoredPath+"/recover", v1.Recover{Start: true})
		lost.start()
		time.Sleep(time.Minute)
		deliver()
		a.awaitWhole()
		require.True(t, slices.Equal(a.content, readDisk(t, firstDiskOn(t, a.home, restoredVM))))
		time.Sleep(5 * time.Second)
		w.must(a.home, http.MethodDelete, "/v1/backup-targets/offsite/backups/"+a.backup, nil)
	})
}

func TestAnHAVMGetsItsHAWhenItsLiveRestoreEnds(t *testing.T) {
	scenario(t, restoreLayout, func(t *testing.T, w *world) {
		a := newRestorer(w, poolName+"/"+restoredVM, &v1.Protect{Priority: 5})
		deliver := a.withholdData()
		a.begin()
		require.ErrorContains(t, w.ask(a.home, http.MethodPost, restoredPath+"/protect", v1.Protect{}), "still being restored")
		require.ErrorContains(t, w.ask(a.home, http.MethodPost, restoredPath+"/move", v1.Move{To: w.another(a.home).name}), "still being restored")
		obstacles, err := a.home.up.Load().node.LiveObstacles()
		require.NoError(t, err)
		require.Contains(t, obstacles, node.Obstacle{Kind: "busy", Text: "VM db: its live restore has not ended"})

		// The settings outlast a power cut, and so does the hold.
		a.home.cutPower()
		time.Sleep(time.Hour)
		require.ErrorContains(t, w.ask(w.another(a.home), http.MethodDelete, "/v1/backup-targets/offsite/backups/"+a.backup, nil), "a node reads it")
		a.home.start()
		a.startVM()
		read := make(chan error)
		go func() { read <- block.ReadAt(firstDiskOn(t, a.home, restoredVM), make([]byte, blockSize), 0) }()
		time.Sleep(3 * time.Minute)
		require.Contains(t, a.problems(), "the VM db waits for its disk shared/db: the backup target offsite has not delivered the data")
		require.Contains(t, a.problems(), "the live restore of the volume shared/db waits for the target offsite")

		deliver()
		require.NoError(t, <-read)
		a.awaitWhole()
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 5, a.home.up.Load().member.VM(restoredVM).Priority)
		require.NotContains(t, a.problems(), "restore")
		w.must(a.home, http.MethodPost, restoredPath+"/move", v1.Move{To: w.another(a.home).name})
		require.True(t, slices.Equal(a.content, readDisk(t, bareVM{a.guest.guest}.disk(0))))

		w.must(a.home, http.MethodPost, restoredPath+"/stop", nil)
		time.Sleep(5 * time.Second)
		again := v1.TargetRestore{Backup: a.backup, Replace: true, Live: true}
		require.ErrorContains(t, w.ask(a.home, http.MethodPost, "/v1/backup-targets/offsite/restores", again), "has HA")
	})
}

func TestTheHoldOfALiveRestoreLastsUntilEachOfItsDisksIsWhole(t *testing.T) {
	scenario(t, restoreLayout, func(t *testing.T, w *world) {
		a := newRestorer(w, "main/"+restoredVM, nil)
		deliver := a.withholdData()
		a.begin()
		w.must(a.home, http.MethodPost, restoredPath+"/stop", nil)

		// The restore gets a second disk, whose map cannot be read after the next boot.
		pools := a.home.up.Load().node.Pools
		first, _ := pools.Restores.Status(a.volume)
		require.NoError(t, pools.Restores.Create("main/second", restoredSize, first.RestoreOrigin))
		w.must(a.home, http.MethodPut, restoredPath, definition(restoredVM, v1.DefinedDisk{Volume: a.volume}, v1.DefinedDisk{Volume: "main/second"}))
		main := pools.Stores()[0]
		stored, err := main.Volume(main.WithPrefix("restore-map.second.")[0].Name)
		require.NoError(t, err)
		require.NoError(t, errors.Join(block.WriteAt(stored, make([]byte, blockSize), 0), block.Sync(stored), stored.Close()))
		a.home.cutPower()
		a.home.start()

		deliver()
		a.await("the first disk is not whole", restoreTime, func() bool { return !a.isHalfFilled() })
		time.Sleep(time.Minute)
		require.Contains(t, a.problems(), "the live restore of the volume main/second cannot go on")
		require.ErrorContains(t, w.ask(a.home, http.MethodDelete, "/v1/backup-targets/offsite/backups/"+a.backup, nil), "is in use")
	})
}

func TestAMapWithoutItsVolumeGoesAway(t *testing.T) {
	scenario(t, restoreLayout, func(t *testing.T, w *world) {
		m := w.machines[0]
		pools := m.up.Load().node.Pools
		require.NoError(t, pools.Restores.Create("main/db", mib, storage.RestoreOrigin{Restore: "cut", OnDemand: true}))
		require.NoError(t, pools.Stores()[0].Delete("db")) // as a power cut leaves it
		time.Sleep(4 * time.Minute)
		require.ErrorIs(t, pools.CheckWhole("main/db"), storage.ErrRestoring, "its volume may still be on its way")
		time.Sleep(2 * time.Minute)
		require.NoError(t, pools.CheckWhole("main/db"))
	})
}

func TestTheHoldOfALostNodeCanBeBroken(t *testing.T) {
	scenario(t, restoreLayout, func(t *testing.T, w *world) {
		a := newRestorer(w, "main/"+restoredVM, nil)
		a.withholdData()
		a.begin()
		other, path := w.another(a.home), "/v1/backup-targets/offsite/backups/"+a.backup
		require.ErrorContains(t, w.ask(other, http.MethodDelete, path+"?break-holds=true", nil), "the VM db is being restored")
		a.home.cutPower()
		time.Sleep(time.Minute)
		require.ErrorContains(t, w.ask(other, http.MethodDelete, path, nil), "held for the live restore of VM db on the node "+a.home.name+" of the cluster")
		w.must(other, http.MethodDelete, path+"?break-holds=true", nil)
	})
}

func TestTheHoldOnAnAttachedBackupIsRenewedAndLapsesWithItsNode(t *testing.T) {
	medium := mediumtest.Disk(t)
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newRoom(t, 1, medium)
		defer w.end()
		w.layout.memory = backupMemory
		m := w.newMachine(0, "node: {name: %s, state: sdb}\npools: [{name: main, device: sda}]\nvms: [{name: reader, memory: 2M, kernel: talk, autostart: false}]")
		w.machines = append(w.machines, m)
		m.start()
		a := newRestorer(w, "main/"+restoredVM, nil)
		w.must(m, http.MethodPost, "/v1/vms/reader/backup-disks", v1.AttachBackup{Target: "offsite", Backup: a.backup})
		w.must(m, http.MethodPost, "/v1/vms/reader/start", nil)
		require.NoError(t, block.ReadAt(firstDiskOn(t, m, "reader"), make([]byte, blockSize), 0))
		remove := func() error { return w.ask(m, http.MethodDelete, "/v1/backup-targets/offsite/backups/"+a.backup, nil) }

		time.Sleep(catalog.ReaderTerm + time.Minute)
		m.cutPower()
		m.start()
		require.ErrorContains(t, remove(), "a node reads it")
		m.cutPower()
		time.Sleep(catalog.ReaderTerm)
		m.start()
		require.NoError(t, remove())
	})
}
