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
	"ringo/internal/release"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

func (s *side) points() []v1.RecoveryPoint { return s.list()[0].Points }

func (s *side) pointNumbers() (all []int) {
	for _, p := range s.points() {
		all = append(all, p.Number)
	}
	return all
}

// set defines the replica db with the usual settings, after some changes.
func (s *side) set(changes ...func(*v1.ReplicaSettings)) {
	s.t.Helper()
	x := s.settings()
	for _, change := range changes {
		change(&x)
	}
	_, err := s.c.Replicas().Set(s.t.Context(), "db", x)
	require.NoError(s.t, err)
}

// slowly makes a full sync of db take 13 s.
func slowly(s *v1.ReplicaSettings) { s.Rate = 64 << 10 }

// problems returns the node's problems with replicas, as "SEVERITY OBJECT".
func (s *side) problems() (all []string) {
	n, err := s.c.Node().Get(s.t.Context())
	require.NoError(s.t, err)
	for _, p := range n.Health.Details {
		if p.Kind == "replica" {
			all = append(all, p.Severity+" "+p.Object)
		}
	}
	return all
}

// requireNoLeftovers checks a replica of two disks: it has them, its lock, and three volumes for each point.
func (s *side) requireNoLeftovers(about ...any) {
	s.t.Helper()
	require.Len(s.t, s.volumes(), 3+3*len(s.points()), about...)
}

// keptDisks are the contents of the snapshots that a promotion has made of other points.
func (s *side) keptDisks() (all [][]byte) {
	for _, volume := range s.volumes() {
		if strings.Contains(volume, "@point-") {
			all = append(all, s.download(volume))
		}
	}
	return all
}

func has(all [][]byte, disk []byte) bool {
	return slices.ContainsFunc(all, func(o []byte) bool { return bytes.Equal(o, disk) })
}

func TestEachPointCanBeTestedAndPromoted(t *testing.T) {
	eachSize(t, func(t *testing.T, source, standby *side) {
		ctx := t.Context()
		standby.add()
		states := []state{source.state("db")}
		require.NoError(t, source.c.Volumes().Resize(ctx, source.pool+"/db-0", client.Any, 2<<20))
		time.Sleep(time.Second)
		if len(source.nodes) == 1 {
			source.change("second") // also of the TPM
		}
		source.write(0, 0, page)
		source.write(1, 0, page)
		standby.sync()
		states = append(states, source.state("db"))
		require.NoError(t, source.c.Volumes().Create(ctx, source.pool+"/db-2", 128<<10))
		source.patch(func(text string) string { return strings.NewReplacer("db-1", "db-2", "8M", "10M").Replace(text) })
		source.write(0, 1500<<10, page)
		source.write(1, 0, page)
		standby.sync()
		states = append(states, source.state("db"))

		require.Equal(t, []int{3, 2, 1}, standby.pointNumbers())
		for i, want := range states {
			require.True(t, want.equal(standby.replicatedAt(i+1)), "point %d", i+1)
		}
		_, err := standby.promote(v1.PromoteReplica{Point: 4, Force: true})
		require.ErrorContains(t, err, "has no recovery point 4")
		_, err = standby.promote(v1.PromoteReplica{Point: 1})
		require.ErrorContains(t, err, "is running at the source")

		source.act(v1.ActionStop)
		notes := standby.must(standby.promote(v1.PromoteReplica{Point: 1}))
		require.Contains(t, notes, "reverse needs --force")
		for _, later := range states[1:] {
			require.True(t, has(standby.keptDisks(), later.disks[0]) && has(standby.keptDisks(), later.disks[1]), "the later points are not lost")
		}
		standby.act(v1.ActionStart)
		require.True(t, states[0].equal(standby.state("db")))
		source.must(source.reverse(true))
		source.requireCurrent()
	})
}

func TestRansomwareDoesNotReplaceTheLastGoodState(t *testing.T) {
	for name, damage := range map[string]func(*side){
		"encrypted": func(s *side) { s.write(0, 0, 768<<10) },
		"discarded": func(s *side) {
			v := s.nodeOf("db").FindVM("db")
			require.NoError(s.t, block.Do(v.Backends().Disk(0), &block.Request{Op: block.WriteZeroes, Length: 1 << 20, Unmap: true}))
		},
		"replaced": func(s *side) {
			require.NoError(s.t, s.c.Volumes().Create(s.t.Context(), s.pool+"/empty", 1<<20))
			s.patch(func(text string) string { return strings.Replace(text, "db-0", "empty", 1) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachSize(t, func(t *testing.T, source, standby *side) {
				standby.add()
				standby.set(func(s *v1.ReplicaSettings) { s.KeepLast, s.KeepHourly, s.KeepDaily = new(2), new(0), new(0) })
				source.write(0, 0, 200<<10)
				source.write(0, 768<<10, 256<<10) // new data overwrites none
				standby.sync()
				require.Empty(t, standby.problems())
				good := source.state("db")
				damage(source)
				for range 4 {
					standby.sync()
					source.write(0, 900<<10, page)
				}
				require.Contains(t, standby.problems(), "critical replica db/point-2")
				require.True(t, good.equal(standby.replicatedAt(2)))

				source.act(v1.ActionStop)
				standby.must(standby.promote(v1.PromoteReplica{}))
				require.True(t, has(standby.keptDisks(), good.disks[0]), "a promotion of the newest point keeps it too")
			})
		})
	}
}

func TestHoldAndRelease(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		ctx, replicas := t.Context(), standby.c.Replicas()
		standby.add()
		standby.set(func(s *v1.ReplicaSettings) { s.KeepLast, s.KeepHourly, s.KeepDaily = new(1), new(0), new(0) })
		standby.set() // as a client does that does not know these
		for range 6 {
			source.write(0, 0, 768<<10)
			standby.sync()
		}
		require.Equal(t, []int{7, 4, 3, 2, 1}, standby.pointNumbers(), "syncs hold four points at most")
		require.ErrorContains(t, replicas.Hold(ctx, "db", 5), "no recovery point 5")
		require.ErrorContains(t, standby.nodes[0].As("oli").Replicas().Release(ctx, "db", 1), "role")
		require.ErrorContains(t, replicas.Release(ctx, "db", 7), "is not held")
		require.NoError(t, replicas.Hold(ctx, "db", 1))
		require.NoError(t, replicas.Hold(ctx, "db", 7))
		for _, n := range []int{2, 3, 4} {
			require.NoError(t, replicas.Release(ctx, "db", n))
		}
		require.Empty(t, standby.problems())
		standby.requireNoLeftovers()

		standby.set(func(s *v1.ReplicaSettings) { s.HoldAbove = new(100) })
		for range 2 {
			source.write(0, 0, 768<<10)
			standby.sync()
		}
		require.Equal(t, []int{9, 7, 1}, standby.pointNumbers())
		require.Empty(t, standby.problems())
	})
}

func TestManySyncsDisplaceNoDailyPoint(t *testing.T) {
	tier.Long(t)
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		standby.set(func(s *v1.ReplicaSettings) { s.HoldAbove = new(100) })
		good := source.state("db")
		for range 30 {
			source.write(0, source.rand.Uint64N(180)*page, 10*page)
			standby.sync()
		}
		standby.set(func(s *v1.ReplicaSettings) { s.Every = 4 * 3600 })
		time.Sleep(25 * time.Hour)
		require.True(t, good.equal(standby.replicatedAt(1)))
		require.Len(t, standby.points(), 7, "the first of each of two days, and of six hours")
		standby.requireNoLeftovers()

		standby.link.down.Store(true)
		standby.set(func(s *v1.ReplicaSettings) { s.KeepHourly, s.KeepDaily = new(0), new(0) })
		_, err := standby.trySync()
		require.Error(t, err)
		require.Len(t, standby.points(), 3, "a shorter retention frees space although the syncs fail")
		standby.requireNoLeftovers()
	})
}

// The disk of the source's pool is replaced, and the VM gets empty volumes with the old names.
func TestWipedSourceStopsTheSyncs(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		ctx := t.Context()
		standby.add()
		good := source.state("db")
		source.restart(make([]byte, 16<<20), nil)
		require.NoError(t, source.c.Volumes().CreatePool(ctx, "main", v1.NewPool{}))
		require.NoError(t, source.c.Volumes().Create(ctx, "main/db-0", 1<<20))
		require.NoError(t, source.c.Volumes().Create(ctx, "main/db-1", 256<<10))
		time.Sleep(70 * time.Minute)
		require.Equal(t, []string{"critical replica db/resync"}, standby.problems())
		require.Equal(t, good.disks[0], standby.download(standby.volumes()[0]))
		require.True(t, good.equal(standby.replicated()))
		_, err := standby.promote(v1.PromoteReplica{})
		require.ErrorContains(t, err, "no longer has the snapshot of the last sync")
		_, err = standby.nodes[0].As("oli").Replicas().Resync(ctx, "db")
		require.ErrorContains(t, err, "role")

		standby.resync()
		source.act(v1.ActionStart)
		standby.requireCurrent()
		require.Equal(t, []string{"critical replica db/point-1"}, standby.problems())
		require.True(t, good.equal(standby.replicatedAt(1)), "also a confirmed copy keeps the last good state")
	})
}

// The source has the VM's snapshot, but lacks one disk's snapshot, as after the loss of one of two pools.
func TestDiskWithoutItsBaseStopsTheSyncs(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		good := source.state("db")
		i := slices.IndexFunc(source.volumes(), func(v string) bool { return strings.HasPrefix(v, "main/db-1@") })
		p, name, err := source.nodes[0].Node.Pools.Volume(source.volumes()[i])
		require.NoError(t, err)
		require.NoError(t, p.Delete(name))
		source.write(1, 64<<10, page)
		_, err = standby.trySync()
		require.ErrorContains(t, err, "ringoctl replica resync db")
		require.True(t, good.equal(standby.replicated()))
		standby.resync()
		standby.requireCurrent()
	})
}

func TestInterruptedResyncGoesOnAndSharesItsSpace(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		require.NoError(t, source.c.Snapshots().Delete(t.Context(), "db", source.snapshots()[0].Name))
		standby.set(slowly)
		p, _, _ := standby.nodes[0].Node.Pools.Volume("main/any")
		_, before := p.Space()
		_, err := standby.c.Replicas().Resync(t.Context(), "db")
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		require.NoError(t, standby.c.Replicas().Hold(t.Context(), "db", 1)) // it interrupts the copy
		require.NoError(t, standby.c.Replicas().Release(t.Context(), "db", 1))
		standby.requireCurrent()
		require.Less(t, standby.list()[0].Received, uint64(768<<10))
		require.Empty(t, standby.problems(), "equal data was not overwritten")
		_, after := p.Space()
		require.Less(t, before-after, uint64(512<<10))
	})
}

// The power fails at each step of a promotion from an earlier point.
func TestFaultAtEachStepOfAnEarlierPromotion(t *testing.T) {
	for step, happened := 1, true; happened; step += tier.Pick(19, 1, 1) {
		twoSides(t, false, func(t *testing.T, source, standby *side) {
			standby.add()
			first, second := source.change("second")
			standby.sync()
			source.act(v1.ActionStop)
			standby.disk.cutAt(step)
			_, err := standby.promote(v1.PromoteReplica{Point: 1})
			happened = standby.restartAfterCut()
			if len(standby.list()) > 0 {
				_, _ = standby.trySync() // it must do no harm
				_, err = standby.promote(v1.PromoteReplica{Point: 1})
			}
			require.NoError(t, err, "step %d", step)
			require.True(t, has(standby.keptDisks(), second.disks[0]), "step %d", step)
			standby.act(v1.ActionStart)
			require.True(t, first.equal(standby.state("db")), "step %d", step)
		})
	}
}

func TestPointsLeaveRoomInThePoolsListOfVolumes(t *testing.T) {
	tier.Long(t)
	twoSides(t, false, func(t *testing.T, _, standby *side) {
		standby.add()
		standby.sync()
		p, _, _ := standby.nodes[0].Node.Pools.Volume("main/any")
		for i := range 850 {
			require.NoError(t, p.Create(fmt.Sprint("v", i), page))
		}
		standby.sync()
		require.Equal(t, []int{3, 1}, standby.pointNumbers())
		require.Equal(t, []string{"warning replica db/retention"}, standby.problems())
	})
}

func TestASwapDiskDoesNotUseUpTheHolds(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		standby.set(func(s *v1.ReplicaSettings) { s.KeepLast, s.KeepHourly, s.KeepDaily = new(2), new(0), new(0) })
		for range 5 {
			source.write(1, 64<<10, 64<<10)
			standby.sync()
		}
		before := standby.problems()
		source.write(0, 0, 768<<10)
		standby.sync()
		require.NotEqual(t, before, standby.problems())
	})
}

func TestEarlierPointsWaitForTheFinalization(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		store := standby.nodes[0].Node.Config.Store()
		require.NoError(t, store.SetLevel(release.Level03))
		standby.add()
		source.write(1, 0, 256<<10) // enough for a hold
		standby.sync()
		require.Equal(t, []int{2}, standby.pointNumbers())
		standby.requireNoLeftovers()
		_, err := standby.finish(standby.c.Replicas().Promote(t.Context(), "db", v1.PromoteReplica{Point: 1, Force: true}))
		require.ErrorContains(t, err, "keeping earlier recovery points is new in release 0.4")

		require.NoError(t, store.SetLevel(release.Newest))
		standby.sync()
		require.Equal(t, []int{3, 2}, standby.pointNumbers())
		require.NoError(t, store.SetLevel(release.Level03))
		standby.sync()
		require.Equal(t, []int{4, 3, 2}, standby.pointNumbers(), "a lower level deletes none")
	})
}
