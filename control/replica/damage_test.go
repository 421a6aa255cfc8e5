package replica_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
)

func TestDamageOverManySyncsHoldsAnEarlierPoint(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		good := source.state("db")
		for i := range uint64(6) {
			source.write(0, i*128<<10, 128<<10)
			standby.sync()
		}
		require.Equal(t, []string{"critical replica db/point-1"}, standby.problems())
		require.True(t, good.equal(standby.replicatedAt(1)))

		require.NoError(t, standby.c.Replicas().Release(t.Context(), "db", 1))
		standby.sync()
		require.Empty(t, standby.problems(), "the same change holds no point again")
	})
}

func TestChangesOfSeveralDaysHoldNoPoint(t *testing.T) {
	for pause, want := range map[time.Duration][]string{23 * time.Hour: {"critical replica db/point-1"}, 25 * time.Hour: nil} {
		twoSides(t, false, func(t *testing.T, source, standby *side) {
			standby.add()
			standby.set(func(s *v1.ReplicaSettings) { s.Every = 24 * 3600 })
			source.write(0, 0, 256<<10)
			standby.sync()
			powerOffFor(pause, source, standby)
			source.act(v1.ActionStart)
			time.Sleep(time.Minute) // for a sync that is due
			source.write(0, 256<<10, 256<<10)
			standby.sync()
			require.Contains(t, standby.pointNumbers(), 1)
			require.Equal(t, want, standby.problems(), "after %v", pause)
		})
	}
}

func TestUnreadableManifestLosesNoDisk(t *testing.T) {
	const mark = `"number":2,"others"`
	for name, damage := range map[string]func(*side){
		"flipped bit": func(s *side) {
			s.restart(bytes.ReplaceAll(s.disk.disk.Content(), []byte(mark), []byte(`"number":2,"otherz"`)), nil)
		},
		"bad sector": func(s *side) {
			s.disk.spoil(uint64(bytes.Index(s.disk.disk.Content(), []byte(mark))))
		},
	} {
		t.Run(name, func(t *testing.T) {
			twoSides(t, false, func(t *testing.T, source, standby *side) {
				standby.add()
				first, second := source.change("second")
				standby.sync()
				damage(standby)
				_, err := standby.promote(v1.PromoteReplica{Unplanned: true, Force: true})
				require.ErrorContains(t, err, "such as --point 1")
				standby.must(standby.promote(v1.PromoteReplica{Point: 1, Force: true}))
				require.True(t, has(standby.keptDisks(), second.disks[0]), "the newest data stays")
				standby.act(v1.ActionStart)
				require.True(t, first.equal(standby.state("db")))
			})
		})
	}
}

// The promotion fails after it has reverted the volumes, since it cannot delete a manifest that is open.
func TestSyncsContinueAfterAFailedPromotion(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		first, second := source.change("second")
		standby.sync()
		var open []block.Disk
		for _, volume := range standby.volumes() {
			if strings.HasPrefix(volume, "main/replica-") && strings.Contains(volume, "@") {
				p, name, _ := standby.nodes[0].Node.Pools.Volume(volume)
				d, err := p.Volume(name)
				require.NoError(t, err)
				open = append(open, d)
			}
		}
		_, err := standby.promote(v1.PromoteReplica{Point: 1, Force: true})
		require.ErrorContains(t, err, "in use")
		for _, d := range open {
			require.NoError(t, d.Close())
		}
		require.True(t, second.equal(standby.replicated()))
		source.write(1, 0, page)
		standby.requireCurrent()
		require.Equal(t, []int{3, 2, 1}, standby.pointNumbers())
		require.True(t, first.equal(standby.replicatedAt(1)) && second.equal(standby.replicatedAt(2)))
		standby.requireNoLeftovers()
	})
}
