package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/frontend/server/servertest"
	"ringo/node/store"
	"ringo/storage/block"
)

// addLocal gives a node a local pool and a network.
func (r *rack) addLocal(node int, pool, network string) {
	r.t.Helper()
	n := r.Nodes[node].Node
	require.NoError(r.t, n.Editor.Change(store.Change(func(t *settings.Tree) error {
		if err := t.Put("pools", pool, []byte("{name: "+pool+", device: data}")); err != nil {
			return err
		}
		return t.Put("networks", network, []byte("{name: "+network+"}"))
	})))
	p, err := n.Pools.Find(pool)
	require.NoError(r.t, err)
	require.NoError(r.t, p.Create(false))
}

// withHistory defines db on node a. It runs, and has the snapshots s1 and s2, with these marks on its disks, and the mark 3.
func (r *rack) withHistory(network string, volumes ...string) {
	r.t.Helper()
	d := v1.Definition{Name: "db", Memory: 8 * mib, Kernel: "talk"}
	if network != "" {
		d.NICs = []v1.DefinedNIC{{Network: network}}
	}
	for _, volume := range volumes {
		r.upload(r.a, volume)
		d.Disks = append(d.Disks, v1.DefinedDisk{Volume: volume})
	}
	_, err := r.a.VMs().Create(r.t.Context(), d)
	require.NoError(r.t, err)
	r.act(v1.ActionStart)
	for mark, name := range []string{"s1", "s2"} {
		r.advance(0, byte(mark))
		completes(r.t, r.a)(r.a.Snapshots().Take(r.t.Context(), "db", v1.NewSnapshot{Name: name}))
	}
	r.advance(0, 2)
}

// requireHistory reverts db to its snapshots, wherever it is, and returns the definition of the first.
func (r *rack) requireHistory() (d *bundle.VM) {
	r.t.Helper()
	time.Sleep(2 * time.Minute) // no clean-up takes anything away
	all, err := r.c.Snapshots().List(r.t.Context(), "db")
	require.NoError(r.t, err)
	require.Len(r.t, all, 2)
	for _, mark := range []byte{2, 1} {
		completes(r.t, r.c)(r.c.Snapshots().Revert(r.t.Context(), "db", all[mark-1].Name))
		time.Sleep(5 * time.Second)
		v := r.db(slices.IndexFunc(r.Nodes, func(s *servertest.Site) bool {
			_, err := s.Node.VMs.Find("db")
			return err == nil
		}))
		for i := range v.Definition().Disks {
			got := make([]byte, 8192)
			require.NoError(r.t, block.ReadAt(v.Backends().Disk(i), got, 0))
			require.Equal(r.t, mark, got[0])
			require.Equal(r.t, poolData[4096:8192], got[4096:])
		}
		d = v.Definition()
	}
	return d
}

func (r *rack) volumesOf(node int) (names []string) {
	for _, p := range r.Nodes[node].Node.Pools.Stores() {
		for _, v := range p.Volumes() {
			names = append(names, p.Name+"/"+v.Name)
		}
	}
	return names
}

// TestAVMOnBothKindsOfPoolsMigrates with its snapshots, whose checkpoints lie in the cluster pool or in the local one.
func TestAVMOnBothKindsOfPoolsMigrates(t *testing.T) {
	for _, volumes := range [][]string{{"tank/db", "slow/log"}, {"slow/log", "tank/db"}} {
		t.Run(volumes[0], func(t *testing.T) { migrateOnBothKinds(t, volumes) })
	}
}

func migrateOnBothKinds(t *testing.T, volumes []string) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.addLocal(0, "slow", "front")
		r.addLocal(1, "fast", "dmz")
		r.withHistory("front", volumes...)
		before := len(r.volumesOf(0))
		_, err := r.c.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "b", Pools: v1.NamesOf("slow=")})
		require.ErrorContains(t, err, `pools: want a name or FROM=TO, not "slow="`)
		_, err = finish(t, r.c)(r.c.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "b", Pools: v1.NamesOf("tank"), Networks: v1.NamesOf("dmz")}))
		require.ErrorContains(t, err, "ringoctl vm move-disk db --all --pool tank")

		completes(t, r.c)(r.c.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "b", Pools: v1.NamesOf("fast"), Networks: v1.NamesOf("front=dmz")}))
		r.advance(1, 3)
		d := r.requireHistory()
		require.Equal(t, "dmz", d.NICs[0].Network)
		require.ElementsMatch(t, []string{"tank/db", "fast/log"}, d.Volumes())
		require.Len(t, r.volumesOf(1), before)

		r.act(v1.ActionStop)
		completes(t, r.c)(r.c.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "a", Pools: v1.NamesOf("fast=slow"), Networks: v1.NamesOf("front")}))
		require.Equal(t, volumes, r.requireHistory().Volumes())
		require.Len(t, r.volumesOf(0), before)
	}, "east/1")
}

// TestSnapshotsOnAClusterPoolStay, and the node that the VM has left does not give them away.
func TestSnapshotsOnAClusterPoolStay(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.withHistory("", "tank/db", "tank/log")
		before := r.volumesOf(0)
		r.act(v1.ActionStop)
		completes(t, r.a)(r.a.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "b"}))
		require.Equal(t, before, r.volumesOf(1))
		require.ErrorContains(t, r.Nodes[0].Node.Snapshots.CheckDeleteVolume("tank/db@s1"), "VM db on b")
		r.requireHistory()
	}, "east/1")
}

// TestMovingItsStorageMakesAVMFitForHA, and it comes back the same way.
func TestMovingItsStorageMakesAVMFitForHA(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.addLocal(0, "slow", "front")
		r.withHistory("", "slow/db", "slow/log")
		move := func(pool string) {
			completes(t, r.b)(r.b.VMs().MoveStorage(ctx, "db", client.Any, v1.StorageMove{Pool: pool, DeleteSource: true}))
		}
		require.ErrorContains(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{}), "ringoctl vm move-disk db --all --pool POOL")
		move("tank")
		r.advance(0, 3)
		move("slow")
		require.Equal(t, []string{"slow/db", "slow/log"}, r.requireHistory().Volumes())
		move("tank")
		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
		require.ErrorContains(t, r.a.VMs().Delete(ctx, "db", client.Any), "is not stopped\nstop it first")
		r.act(v1.ActionStop)
		time.Sleep(5 * time.Second)
		_, err := r.b.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "c"})
		require.ErrorContains(t, err, "is off, and so on no node")

		_, err = r.a.Pools().Create(ctx, v1.NewClusterPool{Name: "vault", LUNs: []string{"west/1"}})
		require.NoError(t, err)
		move("vault")
		time.Sleep(5 * time.Second)
		require.Equal(t, "stopped", (&site{r.Nodes[0], t}).vm("db").State)
		require.NoError(t, r.a.VMs().Unprotect(ctx, "db", client.Any)) // its snapshots have run without the cluster's CPU baseline
		require.Equal(t, []string{"vault/db", "vault/log"}, r.requireHistory().Volumes())
		for _, volume := range r.volumesOf(0) {
			require.NotRegexp(t, "^(slow|tank)/", volume)
		}
	}, "east/1")
}

func TestCloneToAnotherNode(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.addLocal(0, "slow", "front")
		r.addLocal(1, "fast", "dmz")
		r.upload(r.a, "tank/db")
		_, err := r.a.VMs().Create(ctx, v1.Definition{Name: "db", Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "tank/db"}}, NICs: []v1.DefinedNIC{{Network: "front"}}})
		require.NoError(t, err)
		to, before := v1.Clone{Name: "db2", To: "b", Pool: "fast"}, r.volumesOf(0)
		_, err = finish(t, r.c)(r.c.VMs().CloneWith(ctx, "db", client.Any, to))
		require.ErrorContains(t, err, "the clone db2 cannot go to b")
		require.Equal(t, before, r.volumesOf(0))

		to.Networks = v1.NamesOf("dmz")
		completes(t, r.c)(r.c.VMs().CloneWith(ctx, "db", client.Any, to))
		require.Equal(t, before, r.volumesOf(0))
		r.requireContent(r.b, "fast/db2")
		require.NoError(t, r.b.Do(ctx, http.MethodPost, "/v1/vms/db2/start", client.Any, nil, nil))
		_, err = r.Nodes[1].Node.VMs.Find("db2")
		require.NoError(t, err)
	}, "east/1")
}
