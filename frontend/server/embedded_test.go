package server_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/release"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
	"ringo/testkit/tier"
)

// hostsOfCheckpoints returns the volume of tank in which each checkpoint of db lies, or "" if it is a volume of its own.
func (r *rack) hostsOfCheckpoints() (hosts []string) {
	p := r.Nodes[0].Node.Pools.SlabPool("tank")
	for _, v := range p.WithPrefix("db@") {
		hosts = append(hosts, p.HostOf(v.Name))
	}
	return hosts
}

// startOnVolumes runs the VM db on node a, with new volumes.
func (r *rack) startOnVolumes(volumes ...string) {
	r.t.Helper()
	d := v1.Definition{Name: "db", Memory: 8 * mib, Kernel: "talk"}
	for _, volume := range volumes {
		require.NoError(r.t, r.a.Volumes().Create(r.t.Context(), volume, mib))
		d.Disks = append(d.Disks, v1.DefinedDisk{Volume: volume})
	}
	_, err := r.a.VMs().Create(r.t.Context(), d)
	require.NoError(r.t, err)
	r.act(v1.ActionStart)
}

func (r *rack) snapshotDisks(name string) {
	r.t.Helper()
	completes(r.t, r.a)(r.a.Snapshots().Take(r.t.Context(), "db", v1.NewSnapshot{Name: name, DisksOnly: true, Notes: "of " + name}))
}

// snapshotsOfDB returns the notes of db's snapshots, or their problems.
func (r *rack) snapshotsOfDB() (all []string) {
	r.t.Helper()
	list, err := r.b.Snapshots().List(r.t.Context(), "db")
	require.NoError(r.t, err)
	for _, s := range list {
		if s.Problem != "" {
			s.Notes = s.Problem
		}
		all = append(all, s.Notes)
	}
	return all
}

func TestASnapshotWithoutMemoryTakesNoSlab(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.startOnVolumes("tank/system", "tank/data")
		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{Nodes: v1.NamesOf("a", "b"), Strict: true}))
		r.snapshotDisks("one")
		r.snapshotDisks("two")
		require.Equal(t, []string{"system", "system"}, r.hostsOfCheckpoints())
		require.Equal(t, "db", r.volume(r.c, "tank/db@one+vm").SnapshotOf)

		r.Nodes[0].Fail()
		time.Sleep(30 * time.Second)
		require.Equal(t, []string{"of one", "of two"}, r.snapshotsOfDB())
		completes(t, r.b)(r.b.Snapshots().Revert(ctx, "db", "one"))
		require.NoError(t, r.b.Snapshots().Delete(ctx, "db", "one"))
		require.Equal(t, []string{"of two"}, r.snapshotsOfDB())
	}, "east/1")
}

func TestCheckpointsOfAMovedDiskAreEmbeddedAgain(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.startOnVolumes("tank/system")
		r.snapshotDisks("one")
		completes(t, r.a)(r.a.VMs().MoveDisk(t.Context(), "db", client.Any, 0, v1.DiskMove{Volume: "tank/moved", DeleteSource: true}))
		time.Sleep(3 * time.Minute)
		require.Equal(t, []string{"moved"}, r.hostsOfCheckpoints())
		require.Equal(t, []string{"of one"}, r.snapshotsOfDB())
	}, "east/1")
}

func TestCheckpointsAreEmbeddedOnlyOnceTheUpgradeIsFinal(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.Level = release.Level04
		r := newRack(t, i, "east/1")
		r.startOnVolumes("tank/system")
		r.snapshotDisks("old")
		time.Sleep(3 * time.Minute)
		require.Equal(t, []string{""}, r.hostsOfCheckpoints())

		_, err := r.a.Cluster().Finalize(t.Context(), v1.Finalize{})
		require.NoError(t, err)
		time.Sleep(3 * time.Minute)
		require.Equal(t, []string{"system"}, r.hostsOfCheckpoints())
		require.Equal(t, []string{"of old"}, r.snapshotsOfDB())
		require.Equal(t, []string{"old of VM db"}, r.Nodes[0].Node.Snapshots.NeedingIDs(), "release 0.4 would not find it")
		completes(t, r.a)(r.a.Snapshots().Revert(t.Context(), "db", "old"))
	})
}

func TestASnapshotIsListedWhileTheVolumeWithItsCheckpointIsInTheTrash(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.startOnVolumes("tank/system", "tank/data")
		r.snapshotDisks("both")
		r.act(v1.ActionStop)
		_, err := r.a.VMs().Patch(ctx, "db", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditRemove, Key: "disks[0]"}}})
		require.NoError(t, err)
		time.Sleep(5 * time.Second)

		require.NoError(t, r.c.Volumes().Delete(ctx, "tank/system", client.Any))
		time.Sleep(time.Second)
		require.Equal(t, []string{"the volume tank/system is not there any more"}, r.snapshotsOfDB())
		require.NoError(t, r.a.Snapshots().Delete(ctx, "db", "both"))
		require.Empty(t, r.volume(r.a, "tank/data").Snapshots)
	}, "east/1")
}

func TestAVolumeWithManySnapshotsRaisesAnAlert(t *testing.T) {
	tier.Long(t)
	onRack(t, func(t *testing.T, r *rack) {
		r.startOnVolumes("tank/system")
		node, p := r.Nodes[0].Node, r.Nodes[0].Node.Pools.SlabPool("tank")
		for i := range clusterpool.MaxEntries*4/5 + 2 {
			if i == clusterpool.MaxEntries*4/5 {
				require.Empty(t, node.Pools.LimitProblems())
			}
			c, err := p.Capture(pool.Pair{Volume: "system", Snapshot: fmt.Sprint("system@", i)})
			require.NoError(t, err)
			require.NoError(t, c.Commit())
		}
		require.Len(t, node.Pools.LimitProblems(), 1)
		require.Contains(t, node.Pools.LimitProblems()[0].Text, "the volume tank/system uses over 80 %")
	}, "east/1")
}

func TestAPartOfASnapshotIsNotDeletedWhileItsCheckpointIsUnreadable(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.snapshotAndDropData()
		r.failOwner()
		require.Error(t, r.c.Volumes().Delete(t.Context(), "tank/data@both", client.Any))
	}, "east/1")
}

func TestAVolumeOfASnapshotIsNotRenamedWhileItsCheckpointIsUnreadable(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.snapshotAndDropData()
		r.failOwner()
		_, err := r.c.Volumes().Rename(t.Context(), "tank/data", client.Any, "other")
		require.Error(t, err)
	}, "east/1")
}

// snapshotAndDropData leaves db running on node a. Its snapshot has the volume tank/data, which it has given up.
func (r *rack) snapshotAndDropData() {
	r.startOnVolumes("tank/system", "tank/data")
	r.snapshotDisks("both")
	r.act(v1.ActionStop)
	_, err := r.a.VMs().Patch(r.t.Context(), "db", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditRemove, Key: "disks[1]"}}})
	require.NoError(r.t, err)
	r.act(v1.ActionStart)
	time.Sleep(5 * time.Second)
}

func (r *rack) failOwner() {
	r.Nodes[0].Fail()
	time.Sleep(20 * time.Second)
}
