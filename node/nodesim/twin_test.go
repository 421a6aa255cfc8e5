package nodesim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/node/health"
	"ringo/node/store"
)

// These tests are about the copy that a node still has of a VM that another node has taken over.

// withChangedCopy runs a test after b has recovered web, which a has changed while it was cut off. Both copies are off.
func withChangedCopy(t *testing.T, test func(*testing.T, *changer, *modelVM)) {
	withLocalVM(t, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		c.takeSnapshot(v, "before")
		c.stop(v)
		heal := c.cutOff(a)
		time.Sleep(silenceTime)
		c.recoverOn(b, v)
		c.stop(v)
		n := a.up.Load().node
		text, _, err := n.VMs.Text("web")
		require.NoError(t, err)
		require.NoError(t, n.Editor.Define("web", []byte(strings.Replace(string(text), "r0", "r1", 1)), store.Any))
		heal()
		time.Sleep(time.Minute)
		require.True(t, a.hasProblem(health.Twin))
		test(t, c, v)
	})
}

// advisesDeletion reports whether a machine's problems or its log tell the user to delete a copy.
func (m *machine) advisesDeletion() bool {
	n := m.up.Load().node
	return strings.Contains(fmt.Sprint(n.Problems(), n.Log.Since(0)), "delete one")
}

func TestNoDeletionIsAdvisedOfACopyThatGoesByItself(t *testing.T) {
	withLocalVM(t, withAutostart, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		a.cutPower()
		time.Sleep(silenceTime)
		c.recoverOn(b, v)
		a.start()
		time.Sleep(time.Minute)
		require.False(t, a.advisesDeletion())
		require.NotContains(t, fmt.Sprint(a.up.Load().node.Log.Since(0)), "cannot start")
	})
}

func TestEachTwinNamesTheOther(t *testing.T) {
	withChangedCopy(t, func(t *testing.T, c *changer, v *modelVM) {
		a, b, third := c.machines[0], c.machines[1], c.machines[2]
		require.True(t, a.advisesDeletion())
		require.Error(t, c.ask(a, http.MethodPost, v.path()+"/start", nil))
		old, err := a.api.VMs().Details(t.Context(), "web")
		require.NoError(t, err)
		require.Equal(t, []string{"b"}, old.AlsoOn)
		require.Equal(t, "the node b has taken it over", old.Status.Reason)
		recovered, err := b.api.VMs().Details(t.Context(), "web")
		require.NoError(t, err)
		require.Equal(t, []string{"a"}, recovered.AlsoOn)
		for range 10 {
			_, err = third.api.VMs().Details(t.Context(), "web")
			require.ErrorContains(t, err, "the nodes a and b each have a VM web")
		}

		c.must(b, http.MethodDelete, v.path(), nil)
		time.Sleep(5 * time.Second)
		require.NotContains(t, fmt.Sprint(a.up.Load().node.Problems()), "delete one", "it is the only copy now")
	})
}

func TestATakenCopyDoesNotMigrate(t *testing.T) {
	withChangedCopy(t, func(t *testing.T, c *changer, v *modelVM) {
		require.ErrorContains(t, c.ask(c.machines[0], http.MethodPost, v.path()+"/move", v1.Move{To: "c"}), "has taken it over")
	})
}

func TestATakenCopyIsNotProtected(t *testing.T) {
	withChangedCopy(t, func(t *testing.T, c *changer, v *modelVM) {
		require.ErrorContains(t, c.ask(c.machines[0], http.MethodPost, v.path()+"/protect", v1.Protect{}), "has taken it over")
	})
}

func TestDeletingATakenCopyLeavesTheRecoveredVMAlone(t *testing.T) {
	withChangedCopy(t, func(t *testing.T, c *changer, v *modelVM) {
		_, err := c.machines[0].api.VMs().DeleteWithDisks(t.Context(), "web", client.Any, v1.DeleteWithDisks{Snapshots: true})
		require.NoError(t, err)
		time.Sleep(time.Second)
		v.snapshots = []string{"before"}
		require.Equal(t, []record{v.record}, c.survey()[v.id])
		c.verifyAndWrite(v, c.start(v, c.machines[1]))
	})
}

func TestAnIdleCopyStaysFencedWhenTheRecoveredVMStops(t *testing.T) {
	for name, disks := range map[string]func(*v1.Definition){"cluster volume": withAutostart, "LUN": onLUN} {
		t.Run(name, func(t *testing.T) {
			withLocalVM(t, disks, func(t *testing.T, c *changer, v *modelVM) {
				a, b := c.machines[0], c.machines[1]
				old := a.diskOf(v.name, 0)
				heal := c.cutOff(a)
				time.Sleep(silenceTime)
				c.recoverOn(b, v)
				c.stop(v)
				c.background(func() { _ = old(true, slices.Repeat([]byte{v.data[0] + 1}, blockSize), modelOffsets[0]) })
				time.Sleep(30 * time.Second)
				heal()
				time.Sleep(time.Minute)
				c.verifyAndWrite(v, c.start(v, b))
			})
		})
	}
}

func TestACopyWithDeleteProtectionIsDeletedToo(t *testing.T) {
	withLocalVM(t, func(d *v1.Definition) { d.DeleteProtection = true }, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		a.cutPower()
		time.Sleep(silenceTime)
		c.recoverOn(b, v)
		a.start()
		time.Sleep(time.Minute)
		require.Equal(t, []record{v.record}, c.survey()[v.id])
	})
}

func TestTwoRecoveriesAtOnceLeaveOneVM(t *testing.T) {
	withLocalVM(t, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a, b, third := c.machines[0], c.machines[1], c.machines[2]
		a.cutPower()
		time.Sleep(silenceTime)
		slow := b.up.Load()
		entry := b.clusterState().FindLocal(a.name, v.name)[0]
		_ = slow.member.TakeOver(t.Context(), a.name, entry, false, func() error {
			time.Sleep(time.Second)
			c.recoverOn(third, v)
			return slow.node.Editor.Receive(entry.Name, []byte(entry.Definition), entry.Identity)
		})
		time.Sleep(time.Minute)
		require.Equal(t, []record{v.record}, c.survey()[v.id])
		c.verifyAndWrite(v, third)
	})
}

func TestABundleDoesNotBringARecoveredVMBack(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, stateless: true}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		time.Sleep(silenceTime)
		a.cutPower()
		time.Sleep(silenceTime)
		w.must(b, http.MethodPost, "/v1/vms/idle-a/recover", v1.Recover{Force: true, Start: true})
		for boot := range 2 {
			a.start()
			time.Sleep(3 * time.Minute)
			require.NotNil(t, a.clusterState())
			require.Len(t, a.up.Load().node.VMs.Local(), 0, "boot %d", boot)
			a.cutPower()
		}
	})
}

// Its backups would have the ID of the restored VM, and push that VM's own out of the job's retention.
func TestATakenCopyIsNotBackedUp(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, memory: backupMemory}, func(t *testing.T, w *world) {
		b, own := w.machines[1], w.machines[2]
		w.defineOwn()
		key, err := repository.NewKey()
		require.NoError(t, err)
		w.must(b, http.MethodPut, "/v1/secrets/s3", v1.NewSecret{Value: "user:password"})
		w.must(b, http.MethodPut, "/v1/secrets/recovery-key", v1.NewSecret{Value: key})
		w.must(b, http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"})
		was, err := own.api.VMs().Get(t.Context(), ownVM)
		require.NoError(t, err)
		own.cutPower()
		time.Sleep(silenceTime)
		const restoredSize = 2 * slots * slotSize
		w.must(b, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "main/restored", Size: restoredSize})
		restore := v1.RestoreVM{Name: ownVM, Text: "{name: own, memory: 2M, kernel: talk, disks: [{volume: main/restored}]}"}
		restore.Identity.ID = was.ID
		require.NoError(t, b.api.Exports().Restore(t.Context(), restore))
		own.start()
		time.Sleep(time.Minute)

		w.must(b, http.MethodPut, "/v1/backup-jobs/daily", v1.BackupJob{Target: "offsite", Every: "24h", KeepLast: 5, VMs: []string{ownVM}})
		for range 4 {
			time.Sleep(silenceTime)
			_, err = own.api.Backups().Run(t.Context(), "daily", nil)
			require.NoError(t, err)
		}
		time.Sleep(silenceTime)
		all, err := b.api.Backups().List(t.Context(), "offsite", ownVM)
		require.NoError(t, err)
		require.Len(t, all, 4)
		for _, x := range all {
			require.EqualValues(t, restoredSize, x.Disks[0].Size)
		}
	})
}

func TestATakenCopyDoesNotHideTheVMWhoseNodeIsOff(t *testing.T) {
	withChangedCopy(t, func(t *testing.T, c *changer, _ *modelVM) {
		c.machines[1].cutPower()
		time.Sleep(silenceTime)
		all, err := c.machines[2].api.VMs().ListCluster(t.Context())
		require.NoError(t, err)
		var nodes []string
		for _, x := range all {
			if x.Name == "web" {
				nodes = append(nodes, x.Node)
			}
		}
		require.Equal(t, []string{"a", "b"}, nodes)
	})
}
