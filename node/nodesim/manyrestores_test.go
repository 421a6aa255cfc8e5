package nodesim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/control/backup/target/targettest"
	"ringo/internal/limits"
	"ringo/node/admission"
	"ringo/node/storage/hostdisk"
	"ringo/storage/disktest"
	"ringo/storage/medium/mediumtest"
	"ringo/testkit/tier"
)

const restoresPath = "/v1/backup-targets/offsite/restores"

// onOneNode runs a test on a node with the pool large, whose disk takes long for a flush. The target has one backup.
func onOneNode(t *testing.T, memory uint64, test func(*testing.T, *restorer)) {
	medium := mediumtest.Disk(t)
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newRoom(t, 1, medium)
		defer w.end()
		w.layout.memory = memory
		m := w.newMachine(0, "node: {name: %s, state: sdb}\npools: [{name: main, device: sda}, {name: large, device: sdd}]\nvms: [{name: idle, memory: 2M, kernel: talk, autostart: false}]")
		slow := &disktest.NVMe{Disk: disktest.NewSparse(4 << 30), Speed: disktest.DesktopSSD, FlushTime: 20 * time.Millisecond}
		m.hardware.Host.Disks = append(m.hardware.Host.Disks, hostdisk.Disk{Name: "sdd", Driver: "ram", Disk: slow})
		w.machines = append(w.machines, m)
		m.start()
		require.NoError(t, m.up.Load().node.Pools.List()[1].Create(true))
		slow.SetTimed(true)
		a := newRestorer(w, "large/"+restoredVM, nil)
		w.target.always.Store(nil)
		test(t, a)
	})
}

// beginCopies starts live restores under the names copy0, copy1 and so on.
func (a *restorer) beginCopies(count int) {
	for i := range count {
		a.must(a.home, http.MethodPost, restoresPath, v1.TargetRestore{Backup: a.backup, Name: fmt.Sprint("copy", i), Live: true})
	}
}

func (a *restorer) halfFilledVolumes() []string {
	volumes, _ := a.home.up.Load().node.Pools.HalfFilled()
	return volumes
}

func TestLiveRestoresLeaveTasksForOtherWork(t *testing.T) {
	tier.Long(t)
	const count = limits.RunningTasks + 1
	onOneNode(t, 8<<30, func(t *testing.T, a *restorer) {
		deliver := a.withholdData()
		a.beginCopies(count)
		a.must(a.home, http.MethodPost, "/v1/vms/idle/clone", v1.Clone{Name: "other"})
		deliver()
		a.await("the restores have not ended", time.Minute, func() bool { return len(a.halfFilledVolumes()) == 0 })
		for i := range count {
			require.True(t, slices.Equal(a.content, readDisk(t, firstDiskOn(t, a.home, fmt.Sprint("copy", i)))))
		}
	})
}

func TestALiveRestoreThatHasBegunNeedsNoMoreMemory(t *testing.T) {
	onOneNode(t, backupMemory, func(t *testing.T, a *restorer) {
		deliver := a.withholdData()
		a.begin()
		time.Sleep(time.Second)
		a.cancelCopy()
		time.Sleep(time.Second)
		others, taken := a.home.up.Load().node.Memory.Account(admission.API), uint64(0)
		for others.Take(mib) {
			taken += mib
		}
		others.Give(4 * mib)
		defer others.Give(taken - 4*mib)
		deliver()
		a.await("the restore has not ended", restoreTime, func() bool { return !a.isHalfFilled() })
	})
}

func TestASilentTargetDoesNotDelayTheRestoresOfAnother(t *testing.T) {
	onOneNode(t, 1<<30, func(t *testing.T, a *restorer) {
		a.must(a.home, http.MethodPut, "/v1/backup-targets/onsite", v1.BackupTarget{URL: "s3://s3.example.com/onsite", Secret: "s3"})
		deliver := a.withholdData()
		a.beginCopies(6)
		a.home.cutPower()
		deliver()
		a.target.silent.Store(new("bucket"))
		a.home.start()
		time.Sleep(5 * time.Second)
		a.must(a.home, http.MethodPost, "/v1/backup-targets/onsite/restores", v1.TargetRestore{Backup: a.backup, Live: true})
		a.await("the restore has not ended", 30*time.Second, func() bool { return !a.isHalfFilled() })

		a.target.silent.Store(nil)
		a.await("the others have not ended", 5*time.Minute, func() bool { return len(a.halfFilledVolumes()) == 0 })
	})
}

// A change of all VMs has each of them described anew for the page and the cluster.
func TestTheProgressOfALiveRestoreChangesOnlyItsVM(t *testing.T) {
	onOneNode(t, backupMemory, func(t *testing.T, a *restorer) {
		a.target.always.Store(new(targetFault(func(ctx context.Context, o targettest.Operation) error {
			if o.Kind != targettest.Get || !strings.HasPrefix(o.Name, "packs/") {
				return nil
			}
			return delayedBy(5*time.Second, nil)(ctx, o)
		})))
		a.begin()
		time.Sleep(time.Second)
		vms := a.home.up.Load().node.VMs
		seen := vms.LastChange()
		a.await("the restore has not ended", restoreTime, func() bool { return !a.isHalfFilled() })
		time.Sleep(time.Second)
		changes := vms.ChangesAfter(seen)
		require.False(t, changes.All)
		require.Len(t, changes.VMs, 1)
	})
}

// A node answers the question for a volume's users with the list of all its VMs.
func TestOtherNodesDoNotAskForTheVMOfALiveRestore(t *testing.T) {
	scenario(t, restoreLayout, func(t *testing.T, w *world) {
		a := newRestorer(w, poolName+"/"+restoredVM, nil)
		a.withholdData()
		asker, home := w.another(a.home).address.String(), fmt.Sprint(a.home.address, ":", apiPort)
		answers := func() int {
			time.Sleep(30 * time.Second)
			before := w.net.Replies(asker, home)
			time.Sleep(2 * time.Minute)
			return w.net.Replies(asker, home) - before
		}
		usual := answers()
		a.begin()
		require.Less(t, answers(), usual+6)
	})
}
