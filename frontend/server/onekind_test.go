package server_test

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/hv"
	"ringo/node/vm"
	"ringo/storage/block"
)

// sharedDisks are the disks of a VM on a rack whose pool is on east/1: a volume and a LUN.
var sharedDisks = []v1.DefinedDisk{{Volume: "tank/db"}, {SAN: "west/1"}}

// startDB runs the VM db without HA on node a.
func (r *rack) startDB() {
	r.t.Helper()
	r.upload(r.a, "tank/db")
	_, err := r.a.VMs().Create(r.t.Context(), v1.Definition{Name: "db", Memory: 8 * mib, Kernel: "talk", Disks: sharedDisks})
	require.NoError(r.t, err)
	r.act(v1.ActionStart)
}

// db returns the running VM db of a node.
func (r *rack) db(node int) *vm.VM {
	r.t.Helper()
	v, err := r.Nodes[node].Node.VMs.Find("db")
	require.NoError(r.t, err)
	require.Equal(r.t, hv.StateRunning, v.Machine().State())
	return v
}

// advance checks that db's disks have one mark, unless that is 0, and writes the next.
func (r *rack) advance(node int, mark byte) {
	r.t.Helper()
	for i := range sharedDisks {
		d, got := r.db(node).Backends().Disk(i), make([]byte, 4096)
		require.NoError(r.t, block.ReadAt(d, got, 0))
		require.True(r.t, mark == 0 || got[0] == mark, "disk %d has %d", i, got[0])
		require.NoError(r.t, block.WriteAt(d, bytes.Repeat([]byte{mark + 1}, 4096), 0))
		require.NoError(r.t, block.Sync(d))
	}
}

func TestHAIsASwitchOnARunningVM(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.startDB()
		r.advance(0, 0)
		first := r.db(0)
		for mark := byte(1); mark < 5; mark += 2 {
			require.NoError(t, r.b.VMs().Protect(ctx, "db", client.Any, v1.Protect{Priority: 3}))
			require.True(t, r.db(0).IsHA())
			r.advance(0, mark)
			time.Sleep(10 * time.Second) // its lease is renewed
			require.NoError(t, r.c.VMs().Unprotect(ctx, "db", client.Any))
			require.False(t, r.db(0).IsHA())
			time.Sleep(10 * time.Second) // and it needs none now
			r.advance(0, mark+1)
		}
		require.Same(t, first, r.db(0))
		require.EqualValues(t, 1, first.Status().Starts)

		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{Nodes: v1.NamesOf("a", "b"), Strict: true}))
		require.Negative(t, r.Nodes[0].Node.Config.Bundle().VMIndex("db"))
	}, "east/1")
}

func TestAVMThatWasProtectedWhileRunningFailsOver(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.startDB()
		r.advance(0, 0)
		require.NoError(t, r.a.VMs().Protect(t.Context(), "db", client.Any, v1.Protect{Nodes: v1.NamesOf("a", "b"), Strict: true}))
		r.advance(0, 1)
		r.Nodes[0].Fail()
		time.Sleep(30 * time.Second)
		r.advance(1, 2)
	}, "east/1")
}

func TestAVMWithoutHARunsWithoutQuorum(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		createOn(t, r.Nodes[0], "db")
		r.act(v1.ActionStart)
		require.NoError(t, r.a.VMs().Protect(t.Context(), "db", client.Any, v1.Protect{}))
		require.NoError(t, r.a.VMs().Unprotect(t.Context(), "db", client.Any))
		r.Nodes[1].Fail()
		r.Nodes[2].Fail()
		time.Sleep(30 * time.Second)
		require.Error(t, r.a.VMs().Protect(t.Context(), "db", client.Any, v1.Protect{}))
		require.False(t, r.db(0).IsHA())
	})
}

func TestARefusedProtectionLeavesTheVMRunning(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.startDB()
		for _, p := range []v1.Protect{{Site: "nowhere"}, {Nodes: v1.NamesOf("b"), Strict: true}} {
			err := r.a.VMs().Protect(t.Context(), "db", client.Any, p)
			require.Error(t, err)
			require.Less(t, v1.CodeOf(err).Status(), http.StatusInternalServerError)
			time.Sleep(10 * time.Second)
			require.False(t, r.db(0).IsHA())
			r.advance(0, 0)
		}
	}, "east/1")
}

func TestAVMWithoutHAMigratesWithSharedDisks(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.startDB()
		r.advance(0, 0)
		migrate := func(to string) { completes(t, r.a)(r.a.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: to})) }
		migrate("b")
		r.advance(1, 1)
		migrate("a")
		r.advance(0, 2)
		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
		migrate("c")
		r.advance(2, 3)

		// It starts with the cluster's CPU baseline, and keeps that without HA.
		r.act(v1.ActionStop)
		r.act(v1.ActionStart)
		require.NoError(t, r.a.VMs().SetProtection(ctx, "db", v1.Protect{}))
		time.Sleep(5 * time.Second)
		at := int((&site{r.Nodes[0], t}).vm("db").Node[0] - 'a')
		baseline := r.db(at).CPU()
		require.NotNil(t, baseline)
		require.NoError(t, r.a.VMs().Unprotect(ctx, "db", client.Any))
		at = (at + 1) % 3
		migrate(string(rune('a' + at)))
		require.Equal(t, baseline, r.db(at).CPU())
		time.Sleep(2 * time.Minute) // no housekeeping takes a disk away
		r.advance(at, 4)

		_, err := finish(t, r.a)(r.a.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: r.Nodes[(at+1)%3].Address}))
		require.ErrorContains(t, err, "only within its cluster")
		r.advance(at, 5)
	}, "east/1")
}

func TestMemoryOutlastsTheSwitchOfHA(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.upload(r.a, "tank/db")
		_, err := r.a.VMs().Create(ctx, v1.Definition{Name: "db", Memory: 8 * mib, Kernel: "talk", Disks: sharedDisks[:1]})
		require.NoError(t, err)
		r.act(v1.ActionStart)
		completes(t, r.a)(r.a.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "without"}))
		r.act(v1.ActionStop)
		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{Nodes: "a", Strict: true}))
		r.act(v1.ActionStart)
		time.Sleep(time.Second)
		completes(t, r.a)(r.a.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "with"}))
		completes(t, r.a)(r.a.Snapshots().Revert(ctx, "db", "without"))
		require.Nil(t, r.db(0).CPU())
		require.NoError(t, r.a.VMs().Unprotect(ctx, "db", client.Any))
		completes(t, r.a)(r.a.Snapshots().Revert(ctx, "db", "with"))
		require.NotNil(t, r.db(0).CPU())
	}, "east/1")
}
