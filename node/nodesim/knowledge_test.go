package nodesim

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/storage/block"
)

// These tests are about checks for which one node's knowledge is not enough.

// withChanger runs a test with an administrator who has an HA VM, which has written its disks.
func withChanger(t *testing.T, kind int, change func(*v1.Definition), test func(*testing.T, *changer, *modelVM)) {
	scenario(t, layout{kind: kind, nodes: 3}, func(t *testing.T, w *world) {
		c := &changer{world: w}
		c.define(w.machines[0], "web", false, change)
		c.verifyAndWrite(c.vms[0], c.start(c.vms[0], w.machines[0]))
		test(t, c, c.vms[0])
	})
}

func asDefined(*v1.Definition) {}

func (c *changer) takeSnapshot(v *modelVM, name string) {
	c.must(c.through(v), http.MethodPost, v.path()+"/snapshots", v1.NewSnapshot{Name: name, DisksOnly: true})
}

func TestBackupOnACutOffNodeFails(t *testing.T) {
	withChanger(t, oneArray, func(d *v1.Definition) { d.Disks = []v1.DefinedDisk{{SAN: rawDisk}} }, func(t *testing.T, c *changer, v *modelVM) {
		c.stop(v)
		a := c.machines[0]
		x, err := a.api.Exports().Open(t.Context(), v.name, v1.NewExport{})
		require.NoError(t, err)
		defer c.cutOff(a)()
		c.useElsewhere(v, a)
		require.ErrorContains(t, a.api.Exports().Close(t.Context(), v.name, x.ID), "may have been started meanwhile")
		_, err = a.api.Exports().Open(t.Context(), v.name, v1.NewExport{})
		require.ErrorContains(t, err, "may run on another node")
	})
}

func TestNodeThatDiesInABackupLetsTheVMStart(t *testing.T) {
	withChanger(t, oneArray, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		c.stop(v)
		a := c.machines[0]
		_, err := a.api.Exports().Open(t.Context(), v.name, v1.NewExport{Owner: "abcd"})
		require.NoError(t, err)
		a.cutPower()
		c.within(failoverTime, "the start", func() { c.verifyAndWrite(v, c.start(v, c.machines[1])) })
	})
}

func TestVolumeOfALocalVMElsewhereIsSpared(t *testing.T) {
	withChanger(t, oneArray, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		c.takeSnapshot(v, "s")
		c.stop(v)
		c.must(a, http.MethodPut, v.path(), definition(v.name))
		c.must(b, http.MethodPost, "/v1/vms", definition("db", v1.DefinedDisk{Volume: v.disks[0]}))
		require.ErrorContains(t, c.ask(a, http.MethodPost, v.path()+"/snapshots/s/revert", nil), "which VM db on b has now")

		c.must(a, http.MethodPost, "/v1/vms", definition("other", v1.DefinedDisk{Volume: v.disks[0]}))
		move := v1.DiskMove{Volume: poolName + "/moved", DeleteSource: true}
		require.ErrorContains(t, c.ask(a, http.MethodPost, "/v1/vms/other/disks/0/move", move), "db on b")
		c.must(a, http.MethodDelete, "/v1/vms/other", nil)

		b.cutPower()
		time.Sleep(10 * time.Second)
		require.ErrorContains(t, c.ask(a, http.MethodPost, v.path()+"/snapshots/s/revert", nil), "which VM db on b has now")
	})
}

func TestRefusedRevertLeavesTheVMRunning(t *testing.T) {
	withChanger(t, oneArray, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		c.takeSnapshot(v, "s")
		c.stop(v)
		a, old := c.machines[0], v.disks[0]
		v.disks, v.data = []string{c.newVolume()}, []byte{0}
		c.must(a, http.MethodPut, v.path(), definition(v.name, v1.DefinedDisk{Volume: v.disks[0]}))
		require.NoError(t, a.pool().Seal(strings.TrimPrefix(old, poolName+"/")))
		host := c.start(v, a)
		require.ErrorContains(t, c.ask(host, http.MethodPost, v.path()+"/snapshots/s/revert", nil), "it is a template")
		require.Equal(t, host, c.hostOfVM(v))
		require.Equal(t, v.disks, a.clusterState().Named(v.name).Volumes)
	})
}

func TestARevertWorksAsSoonAsTheArrayIsBack(t *testing.T) {
	withChanger(t, oneArray, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		c.stop(v)
		c.takeSnapshot(v, "s")
		a, revert := c.machines[0], v.path()+"/snapshots/s/revert"
		heal := c.pathLoss(c.machines, 0, 1)
		require.ErrorContains(t, c.ask(a, http.MethodPost, revert, nil), "could not be read in time")
		heal()
		time.Sleep(3 * time.Second) // for the initiators' logins
		require.NoError(t, c.ask(a, http.MethodPost, revert, nil))
	})
}

func TestNamesakesHaveTheirOwnSnapshots(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		c := &changer{world: w}
		for _, m := range w.machines[:2] {
			c.define(m, "router", true, func(d *v1.Definition) { d.SnapshotEvery, d.SnapshotKeep = "5m", 2 })
			c.start(c.vms[len(c.vms)-1], m)
		}
		first, second := c.vms[0], c.vms[1]
		parts := func(v *modelVM) int {
			return len(w.machines[2].volume(strings.TrimPrefix(v.disks[0], poolName+"/")).Snapshots)
		}
		c.takeSnapshot(first, "good")
		require.ErrorContains(t, c.ask(w.machines[1], http.MethodPost, second.path()+"/snapshots/good/revert", nil), "no such snapshot")
		time.Sleep(7 * time.Minute)
		require.Equal(t, []int{3, 2}, []int{parts(first), parts(second)})

		c.stop(second)
		_, err := w.machines[1].api.VMs().DeleteWithDisks(t.Context(), "router", client.Any, v1.DeleteWithDisks{Snapshots: true})
		require.NoError(t, err)
		require.Equal(t, 3, parts(first))
	})
}

func TestLocalTwinOfAnHAVMDoesNotRun(t *testing.T) {
	for name, cutOff := range map[string]bool{"with quorum": false, "cut off at its start": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
				own, g := w.machines[1], &guest{w: w, name: disklessVM}
				w.must(own, http.MethodPost, "/v1/vms", definition(g.name))
				own.cutPower()
				time.Sleep(10 * time.Second)
				w.must(w.machines[0], http.MethodPost, "/v1/vms/"+g.name+"/recover", v1.Recover{Start: true, Force: true})
				w.must(w.machines[0], http.MethodPost, "/v1/vms/"+g.name+"/protect", v1.Protect{})
				heal := func() {}
				if cutOff {
					heal = w.cutOff(own)
				}
				own.start()
				time.Sleep(20 * time.Second)
				heal()
				time.Sleep(10 * time.Second)
				require.Len(t, g.running(), 1)
				require.NotEqual(t, own, g.running()[0].on)
				_, err := own.up.Load().node.VMs.Find(g.name)
				require.Error(t, err, "the cluster has all that this copy had")
			})
		})
	}
}

func TestProtectRefusesTheNameOfAVMThatRunsElsewhere(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		w.must(w.machines[0], http.MethodPost, "/v1/vms", definition("router"))
		w.defineNamesake(w.machines[1], definition("router"))
		w.must(w.machines[1], http.MethodPost, "/v1/vms/router/start", nil)
		require.ErrorContains(t, w.ask(w.machines[0], http.MethodPost, "/v1/vms/router/protect", v1.Protect{}), "the node b runs")
	})
}

func TestCheckpointsHaveTheCopiesOfTheirVolumes(t *testing.T) {
	withChanger(t, ownDisks, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a := c.machines[0]
		take := func(name string) { // with memory, so that it is a volume of its own
			c.must(c.through(v), http.MethodPost, v.path()+"/snapshots", v1.NewSnapshot{Name: name})
		}
		take("before")
		require.NoError(t, a.pool().SetCopies(strings.TrimPrefix(v.disks[0], poolName+"/"), 3))
		time.Sleep(time.Second)
		take("after")
		require.Equal(t, 3, a.volume("web@after+vm").Copies)
		time.Sleep(time.Minute)
		require.Equal(t, 3, a.volume("web@before+vm").Copies)
	})
}

// The source of a live migration is cut off at the commit, so a backup's read waits in the frozen volume.
func TestPowerOffEndsTheExportOfAFrozenVolume(t *testing.T) {
	withChanger(t, oneArray, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		to := c.leader()
		if c.hostOfVM(v) == to {
			c.must(to, http.MethodPost, v.path()+"/move", v1.Move{To: c.another(to).name})
		}
		from := c.start(v, to)
		x, err := from.api.Exports().Open(t.Context(), v.name, v1.NewExport{Owner: "abcd"})
		require.NoError(t, err)
		c.background(func() { _ = c.ask(from, http.MethodPost, v.path()+"/move", v1.Move{To: to.name}) })
		for to.volume(strings.TrimPrefix(v.disks[0], poolName+"/")).Owner != to.name {
			time.Sleep(latency / 10)
		}
		defer c.cutOff(from)()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		require.Error(t, from.api.Exports().Download(ctx, v.name, x.ID, x.Disks[0], 0, false, func(_, _ uint64, _ []byte) error { return nil }))
		_ = c.ask(from, http.MethodPost, "/v1/node/poweroff", nil) // the answer may not come
		time.Sleep(3 * time.Minute)
		require.NotZero(t, from.hardware.PowerOffs.Load())
	})
}

func (w *world) leader() *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.up.Load().node.HA.Leads() })]
}

// awaitAgreement waits until every machine with power has applied all that one of them has applied now. A test that has
// seen a change on one member needs it before it asks another.
func (w *world) awaitAgreement() {
	applied := func() (indexes []uint64) {
		for _, m := range w.current() {
			index, err := member.Read(m.up.Load().member, func(v agent.View) uint64 { return uint64(v.Index) })
			require.NoError(w.t, err)
			indexes = append(indexes, index)
		}
		return indexes
	}
	newest := slices.Max(applied())
	require.True(w.t, soon(func() bool { return slices.Min(applied()) >= newest }), "the members agree")
}

// The cluster is lost at the instant at which the guest writes to the destination alone.
func TestAdoptionRightAfterADiskMove(t *testing.T) {
	withChanger(t, oneArray, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		host, to := c.hostOfVM(v), poolName+"/moved"
		require.NoError(t, host.api.Do(t.Context(), http.MethodPost, v.path()+"/disks/0/move", client.Any, v1.DiskMove{Volume: to}, nil))
		own, err := host.up.Load().node.VMs.Find(v.name)
		require.NoError(t, err)
		require.True(t, soon(func() bool { return own.Definition().Disks[0].Volume == to }))
		v.disks[0] = to
		c.verifyAndWrite(v, host)
		c.adoptAndCompare()
	})
}

func TestNodeWithoutItsSettingsStartsNoVMWithoutQuorum(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		a, g := w.machines[0], &guest{w: w, name: disklessVM}
		a.cutPower()
		a.config += "  - {name: diskless, memory: 2M, kernel: talk}"
		a.disks[1].fail(func(*block.Request) float64 { return 1 })
		heal := w.cutOff(a)
		a.start()
		time.Sleep(30 * time.Second)
		require.Empty(t, g.running())
		heal()
		require.Equal(t, a, g.await(time.Second).on)
	})
}
