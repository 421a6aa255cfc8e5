package replica_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

// failOver promotes the replica of a lost source whose VM goes on writing, and stops that VM.
func failOver(a, b *side) (diverged state) {
	b.t.Helper()
	a.write(0, 0, 3*page)
	a.write(1, 0, page)
	diverged = a.state("db")
	a.act(v1.ActionStop)
	b.must(b.promote(v1.PromoteReplica{Unplanned: true}))
	b.act(v1.ActionStart)
	return diverged
}

func (s *side) diverged() (all []string) {
	for _, volume := range s.volumes() {
		if strings.Contains(volume, "@diverged-") {
			all = append(all, volume)
		}
	}
	return all
}

func TestPromotionDoesNotWaitForALostFailoverTest(t *testing.T) {
	tier.Long(t)
	twoSides(t, true, func(t *testing.T, source, standby *side) {
		standby.add()
		standby.must(standby.finish(standby.c.Replicas().Test(t.Context(), "db", v1.TestReplica{})))
		standby.lose(standby.nodeOf("db-test"))
		standby.link.down.Store(true)
		time.Sleep(2 * time.Minute)
		notes := standby.must(standby.promote(v1.PromoteReplica{Unplanned: true}))
		require.Contains(t, notes, "db-test")
		standby.act(v1.ActionStart)
		require.True(t, source.state("db").equal(standby.state("db")))
	})
}

func TestPromotionDoesNotWaitForTheSyncOfAnotherNode(t *testing.T) {
	tier.Long(t)
	twoSides(t, true, func(t *testing.T, source, standby *side) {
		standby.add()
		want, own, other := source.state("db"), standby.nodes[0], standby.nodes[1].As("ann")
		standby.set(slowly)
		own.Fail()
		time.Sleep(2 * time.Minute)
		source.write(0, 0, 768<<10)
		task, err := other.Replicas().Sync(t.Context(), "db")
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		standby.link.slow.Store(true)
		defer time.Sleep(5 * time.Second) // for the last slow read
		defer standby.link.slow.Store(false)
		own.Boot(nil)
		time.Sleep(time.Minute)
		require.Equal(t, own.Name, standby.list()[0].Node)
		standby.must(standby.promote(v1.PromoteReplica{Unplanned: true, Force: true}))
		require.ErrorContains(t, other.Wait(t.Context(), task.ID, nil), "canceled")
		standby.act(v1.ActionStart)
		require.True(t, want.equal(standby.state("db")))
	})
}

func TestDivergedDataOutliveTheirDisk(t *testing.T) {
	tier.Long(t)
	eachSize(t, func(t *testing.T, a, b *side) {
		b.add()
		failOver(a, b)
		a.must(a.reverse(false))
		kept := a.diverged()
		require.Len(t, kept, 2)
		b.act(v1.ActionStop)
		_, err := b.c.VMs().Patch(t.Context(), "db", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditRemove, Key: "disks[1]"}}})
		require.NoError(t, err)
		b.act(v1.ActionStart)
		a.requireCurrent()
		require.Equal(t, kept, a.diverged(), "after the source has dropped a disk")
		_, err = a.c.Replicas().Remove(t.Context(), "db")
		require.NoError(t, err)
		require.Equal(t, kept, a.diverged(), "after the replica's removal")
	})
}

func TestReversalOfAVMWithSnapshots(t *testing.T) {
	tier.Long(t)
	eachSize(t, func(t *testing.T, a, b *side) {
		b.add()
		a.must(a.finish(a.c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "old", DisksOnly: true})))
		failOver(a, b)
		notes := a.must(a.reverse(false))
		require.Contains(t, notes, "snapshots of the VM (old)")
		b.write(0, 0, page)
		require.Empty(t, a.requireCurrent())
		want := b.state("db")
		b.act(v1.ActionStop)
		a.must(a.promote(v1.PromoteReplica{}))
		a.act(v1.ActionStart)
		require.True(t, want.equal(a.state("db")))
		require.NoError(t, a.c.Snapshots().Adopt(t.Context(), "db"))
		require.True(t, slices.ContainsFunc(a.snapshots(), func(s v1.Snapshot) bool { return s.Name == "old" }))
	})
}

func TestHistoryOfTheSourceIsRewritten(t *testing.T) {
	tier.Long(t)
	eachSize(t, func(t *testing.T, source, standby *side) {
		ctx := t.Context()
		source.must(source.finish(source.c.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "old", DisksOnly: true})))
		source.write(0, 700<<10, 200<<10)
		require.NoError(t, source.c.Volumes().Resize(ctx, source.pool+"/db-1", client.Any, 512<<10))
		time.Sleep(time.Second)
		source.write(1, 300<<10, 100<<10)
		standby.add()

		source.act(v1.ActionStop)
		source.must(source.finish(source.c.Snapshots().Revert(ctx, "db", "old")))
		require.NoError(t, source.c.Volumes().Resize(ctx, source.pool+"/db-1", client.Any, 512<<10))
		source.act(v1.ActionStart)
		standby.requireCurrent()

		source.act(v1.ActionStop)
		source.must(source.finish(source.c.Snapshots().Revert(ctx, "db", "old")))
		source.act(v1.ActionStart)
		standby.requireCurrent()
		require.NoError(t, source.c.Snapshots().Delete(ctx, "db", "old"))

		// Another volume takes the name of a disk's.
		source.patch(func(text string) string { return strings.Replace(text, "volume: "+source.pool+"/db-1", "ram: 64K", 1) })
		require.NoError(t, source.c.Volumes().Delete(ctx, source.pool+"/db-1", client.Any))
		require.NoError(t, source.c.Volumes().Create(ctx, source.pool+"/db-1", 256<<10))
		source.patch(func(text string) string { return strings.Replace(text, "ram: 64K", "volume: "+source.pool+"/db-1", 1) })
		source.write(1, 0, page)
		standby.resync() // a cluster volume has taken its snapshot along
		standby.requireCurrent()
	})
}

func TestPromotionInAFullPool(t *testing.T) {
	tier.Long(t)
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		want := source.state("db")
		require.NoError(t, source.c.Volumes().Resize(t.Context(), "main/db-0", client.Any, 64<<20))
		time.Sleep(time.Second)
		standby.ballast(8 << 20)
		source.write(0, 0, 10<<20)
		_, err := standby.trySync()
		require.Error(t, err)
		standby.link.down.Store(true)
		standby.must(standby.promote(v1.PromoteReplica{Unplanned: true}))
		standby.act(v1.ActionStart)
		require.True(t, want.equal(standby.state("db")))
		standby.write(0, 0, 1<<20) // the interrupted sync has given its space back
	})
}

// ballast takes space of a single node's pool.
func (s *side) ballast(n uint64) {
	p, name, err := s.nodes[0].Node.Pools.Volume("main/ballast")
	require.NoError(s.t, err)
	require.NoError(s.t, p.Create(name, n))
	d, err := p.Volume(name)
	require.NoError(s.t, err)
	require.NoError(s.t, block.WriteAt(d, bytes.Repeat([]byte{1}, int(n)), 0))
	require.NoError(s.t, d.Close())
}

// A disk of "ringoctl backup attach" would name a backup of the standby.
func TestAttachedBackupsAreLeftOut(t *testing.T) {
	twoSides(t, false, func(t *testing.T, a, b *side) {
		const attached = ", {backup: s3/payroll/20260101T000000Z/0, size: 1M}"
		b.add()
		a.act(v1.ActionStop)
		text := strings.NewReplacer("db-0}", "db-0}"+attached, "db-1}", "db-1}"+attached).Replace(fmt.Sprintf(definition, "main"))
		require.NoError(t, a.c.VMs().SetText(t.Context(), "db", client.Any, text))
		notes := b.must(b.promote(v1.PromoteReplica{}))
		got, err := b.c.VMs().Text(t.Context(), "db")
		require.NoError(t, err)
		require.NotContains(t, got.Text, "payroll")
		require.Contains(t, notes, "disk 3, a backup, is left out")
		b.act(v1.ActionStart)
		require.Len(t, b.state("db").disks, 3)
		a.must(a.reverse(false))
		require.Empty(t, a.requireCurrent(), "the way back is incremental")
	})
}

func TestVolumesOfAReplicaCannotBeChanged(t *testing.T) {
	tier.Long(t)
	twoSides(t, true, func(t *testing.T, _, standby *side) {
		standby.add()
		for _, volume := range standby.volumes() {
			require.ErrorContains(t, standby.c.Volumes().MakeTemplate(t.Context(), volume, client.Any), "belongs to the replica db")
			require.ErrorContains(t, standby.c.Volumes().Resize(t.Context(), volume, client.Any, 2<<20), "belongs to the replica db")
		}
	})
}

// A stopped VM's read-only disk is exported without a snapshot.
func TestSyncDoesNotKeepTheSourceFromStarting(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		source.patch(func(text string) string { return strings.Replace(text, "db-0}", "db-0, read-only: true}", 1) })
		standby.add()
		before := source.state("db")
		source.write(1, 0, page)
		source.act(v1.ActionStop)
		standby.addOf("db", "db", 64<<10)
		task, err := standby.c.Replicas().Sync(t.Context(), "db")
		time.Sleep(2 * time.Second)
		source.act(v1.ActionStart)
		_, err = standby.finish(task, err)
		require.Error(t, err)
		require.True(t, before.equal(standby.replicated()))
		standby.requireCurrent()
	})
}
