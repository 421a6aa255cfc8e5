package nodesim

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node/health"
)

// These tests are about the VMs without HA of a node that is lost.

// withLocalVM runs a test with a VM without HA on the first machine, which runs and has written its disks.
func withLocalVM(t *testing.T, change func(*v1.Definition), test func(*testing.T, *changer, *modelVM)) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		c := &changer{world: w}
		c.define(w.machines[0], "web", true, change)
		c.verifyAndWrite(c.vms[0], c.start(c.vms[0], w.machines[0]))
		test(t, c, c.vms[0])
	})
}

func withAutostart(d *v1.Definition) { d.Autostart = true }

func onLUN(d *v1.Definition) { d.Autostart, d.Disks = true, []v1.DefinedDisk{{SAN: rawDisk}} }

// silenceTime is more than the members need to miss a node's heartbeats.
const silenceTime = 15 * time.Second

// recoverOn starts a VM of a lost node on a machine, and requires that it has its data there.
func (c *changer) recoverOn(m *machine, v *modelVM) {
	c.must(m, http.MethodPost, v.path()+"/recover", v1.Recover{Start: true})
	v.node = m.name
	require.Equal(c.t, m, c.hostOfVM(v))
	c.verifyAndWrite(v, m)
}

func TestEveryMemberKnowsTheDisksOfAStoppedVM(t *testing.T) {
	withLocalVM(t, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		c.stop(v)
		check := func() {
			var volumes []v1.Volume
			require.NoError(t, b.api.Do(t.Context(), http.MethodGet, "/v1/volumes", "", nil, &volumes))
			i := slices.IndexFunc(volumes, func(x v1.Volume) bool { return x.Name == v.disks[0] })
			require.Equal(t, []string{"web"}, volumes[i].UsedBy.List())
			require.ErrorContains(t, c.ask(b, http.MethodDelete, "/v1/volumes/"+v.disks[0], nil), "in use by the VM web on a")
			require.ErrorContains(t, c.ask(b, http.MethodPost, "/v1/vms", definition("web")), "on the node a")
			x, err := b.api.VMs().Get(t.Context(), "web")
			require.NoError(t, err)
			require.Equal(t, v.disks[0], x.Definition.Disks[0].Volume)
		}
		check()
		a.cutPower()
		time.Sleep(silenceTime)
		check()
		require.ErrorContains(t, c.ask(b, http.MethodPost, v.path()+"/start", nil), "ringoctl vm recover web")

		a.start()
		c.insist(a, http.MethodDelete, v.path(), nil)
		c.insist(b, http.MethodDelete, "/v1/volumes/"+v.disks[0], nil)
		c.must(b, http.MethodPost, "/v1/vms", definition("web"))
	})
}

func TestRecoveredVMKeepsWhatItHad(t *testing.T) {
	withLocalVM(t, withAutostart, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		c.takeSnapshot(v, "before")
		was, err := a.api.VMs().Get(t.Context(), "web")
		require.NoError(t, err)
		require.ErrorContains(t, c.ask(b, http.MethodPost, "/v1/nodes/b/vms/web/recover", v1.Recover{}), "which answers")
		a.cutPower()
		time.Sleep(silenceTime)
		c.recoverOn(b, v)

		is, err := b.api.VMs().Get(t.Context(), "web")
		require.NoError(t, err)
		require.Equal(t, was.ID, is.ID)
		require.Equal(t, was.Definition, is.Definition)
		v.snapshots = []string{"before"}
		a.start()
		time.Sleep(time.Minute)
		require.Equal(t, []record{v.record}, c.survey()[v.id], "the returned node deletes its copy")
		c.verifyAndWrite(v, b)
		c.must(b, http.MethodPost, v.path()+"/move", v1.Move{To: a.name})
		v.node = a.name
		c.verifyAndWrite(v, a)
	})
}

func TestARenameEndsWhenTheClusterKnowsIt(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3, roundTrip: 150 * time.Millisecond}, func(t *testing.T, w *world) {
		a := w.machines[0]
		w.must(a, http.MethodPost, "/v1/vms", definition("web"))
		w.must(a, http.MethodPost, "/v1/vms/web/rename", v1.Rename{Name: "shop"})
		require.Len(t, a.clusterState().FindLocal(a.name, "shop"), 1)
	})
}

func TestAVMIsNotRecoveredWhileItsMigrationMayComplete(t *testing.T) {
	withLocalVM(t, onLUN, func(t *testing.T, c *changer, v *modelVM) {
		a, b, third := c.machines[0], c.machines[1], c.machines[2]
		c.background(func() { _ = c.ask(a, http.MethodPost, v.path()+"/move", v1.Move{To: b.name}) })
		for b.up.Load().node.Config.Store().Identity(v.name) == "" {
			time.Sleep(latency / 2)
		}
		defer c.cutOff(a)()
		require.ErrorContains(t, c.ask(third, http.MethodPost, v.path()+"/recover", v1.Recover{}), "migrating to the node b")
		time.Sleep(time.Minute)
		c.must(third, http.MethodPost, v.path()+"/recover", v1.Recover{Start: true})
	})
}

// The node that recovers the VM has not reached the destination.
func TestAMigrationDoesNotCompleteAfterItsVMWasTaken(t *testing.T) {
	withLocalVM(t, onLUN, func(t *testing.T, c *changer, v *modelVM) {
		a, b, third := c.machines[0], c.machines[1], c.machines[2]
		ended := make(chan error, 1)
		c.background(func() { ended <- c.ask(a, http.MethodPost, v.path()+"/move", v1.Move{To: b.name}) })
		for b.up.Load().node.Config.Store().Identity(v.name) == "" {
			time.Sleep(latency / 2)
		}
		heal := c.cutOff(a)
		time.Sleep(5 * time.Second) // a may have been the leader
		entry := third.clusterState().FindLocal(a.name, v.name)[0]
		require.NoError(t, third.up.Load().member.Recover(t.Context(), a.name, entry, false))
		heal()
		require.ErrorContains(t, <-ended, "has taken the VM")
		v.node = third.name
		time.Sleep(time.Minute)
		require.Equal(t, []record{v.record}, c.survey()[v.id])
	})
}

// The lost node is alive, reaches the array, and still runs the VM.
func TestRecoveryFencesANodeThatIsOnlyCutOff(t *testing.T) {
	for name, disks := range map[string]func(*v1.Definition){"cluster volume": withAutostart, "LUN": onLUN} {
		t.Run(name, func(t *testing.T) {
			withLocalVM(t, disks, func(t *testing.T, c *changer, v *modelVM) {
				a, b := c.machines[0], c.machines[1]
				old := a.diskOf(v.name, 0)
				heal := c.cutOff(a)
				time.Sleep(silenceTime)
				c.recoverOn(b, v)

				written := make(chan error, 1)
				c.background(func() { written <- old(true, slices.Repeat([]byte{v.data[0] + 1}, blockSize), modelOffsets[0]) })
				time.Sleep(30 * time.Second)
				c.verifyAndWrite(v, b)
				heal()
				time.Sleep(time.Minute)
				require.Error(t, <-written)
				require.Nil(t, a.diskOf(v.name, 0))
				require.Equal(t, []record{v.record}, c.survey()[v.id])
				c.verifyAndWrite(v, b)
			})
		})
	}
}

// A node that boots without quorum cannot know that its VM has been recovered.
func TestReturningNodeWithoutQuorumDoesNotStartARecoveredVM(t *testing.T) {
	for name, disks := range map[string]func(*v1.Definition){"cluster volume": withAutostart, "LUN": onLUN} {
		t.Run(name, func(t *testing.T) {
			withLocalVM(t, disks, func(t *testing.T, c *changer, v *modelVM) {
				a, b := c.machines[0], c.machines[1]
				a.cutPower()
				time.Sleep(silenceTime)
				c.recoverOn(b, v)
				heal := c.cutOff(a)
				a.start()
				time.Sleep(time.Minute)
				require.Nil(t, a.diskOf(v.name, 0))
				heal()
				time.Sleep(time.Minute)
				require.Equal(t, []record{v.record}, c.survey()[v.id])
				c.verifyAndWrite(v, b)
			})
		})
	}
}

func TestVMWithLocalDisksIsNotRecoveredAndStartsWithoutQuorum(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		b, own := w.machines[1], w.machines[2]
		w.defineOwn()
		own.cutPower()
		time.Sleep(silenceTime)
		err := w.ask(b, http.MethodPost, "/v1/vms/own/recover", v1.Recover{Force: true})
		require.ErrorContains(t, err, "its disk 0 is")
		require.ErrorContains(t, err, "restore a backup")

		defer w.cutOff(own)()
		own.start()
		require.Equal(t, own, w.own.await(time.Minute).on)
	})
}

func TestVMThatNothingFencesNeedsForce(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		w.must(a, http.MethodPost, "/v1/vms", definition("router"))
		a.cutPower()
		time.Sleep(silenceTime)
		require.ErrorContains(t, w.ask(b, http.MethodPost, "/v1/vms/router/recover", v1.Recover{}), "may still run on its node")
		w.must(b, http.MethodPost, "/v1/vms/router/recover", v1.Recover{Force: true})
		require.NoError(t, b.api.Do(t.Context(), http.MethodPost, "/v1/vms/router/start", client.Any, nil, nil))
	})
}

func TestReinstalledNodeGetsItsVMBack(t *testing.T) {
	withLocalVM(t, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a := c.machines[0]
		a.cutPower()
		a.replaceSystemDisks()
		time.Sleep(silenceTime)
		a.api.Close() // its connections
		a.start()
		c.must(a, http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: c.machines[1].address.String()})
		time.Sleep(time.Minute)
		require.Equal(t, []record{v.record}, c.survey()[v.id])
		c.verifyAndWrite(v, c.start(v, a))
	})
}

func TestRestoredVMDoesNotRunTwice(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		b, own := w.machines[1], w.machines[2]
		w.defineOwn()
		was, err := own.api.VMs().Get(t.Context(), ownVM)
		require.NoError(t, err)
		own.cutPower()
		time.Sleep(silenceTime)
		restore := v1.RestoreVM{Name: ownVM, Text: "{name: own, memory: 2M, kernel: talk}"}
		require.ErrorContains(t, b.api.Exports().Restore(t.Context(), restore), "on the node c", "it is another VM")
		restore.Identity.ID = was.ID
		require.NoError(t, b.api.Exports().Restore(t.Context(), restore))
		w.must(b, http.MethodPost, "/v1/vms/own/start", nil)

		own.start()
		time.Sleep(2 * time.Minute)
		require.Nil(t, own.diskOf(ownVM, 0))
		require.True(t, own.hasProblem(health.Twin), "it keeps its copy, whose disk may be newer")
		require.ErrorContains(t, w.ask(own, http.MethodPost, "/v1/vms/own/start", nil), "would run twice")

		w.must(b, http.MethodPost, "/v1/vms/own/stop", nil)
		w.must(b, http.MethodDelete, "/v1/vms/own", nil)
		time.Sleep(2 * time.Minute)
		w.must(own, http.MethodPost, "/v1/vms/own/start", nil)
	})
}
