package nodesim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/medium/mediumtest"
	"ringo/testkit/deterministic"
	"ringo/testkit/nodeseeds"
	"ringo/testkit/tier"
)

// hangTime is the real time after which a seed counts as hung. Most take less than a second.
const hangTime = 5 * time.Minute

// mediumFile holds the disk that machines boot from, beside the directories of the seeds.
const mediumFile = "medium"

// TestSeeds runs the first seeds of each kind, or those from RINGO_FIRST_SEED to RINGO_NODE_SEEDS.
// RINGO_SEED runs one, and prints its history. Each seed has a process of its own, in which this test
// is the simulation.
func TestSeeds(t *testing.T) {
	if deterministic.Active() {
		seed := deterministic.Number(t, "RINGO_SEED", 0)
		medium, err := os.ReadFile(filepath.Join("..", mediumFile))
		require.NoError(t, err)
		cryptotest.SetGlobalRandom(t, seed)
		synctest.Test(t, func(t *testing.T) {
			switch {
			case seed > nodeseeds.Changes:
				runChanges(newRoom(t, seed, medium), seed)
			case seed > nodeseeds.FaultTolerant:
				runFaultTolerant(newRoom(t, seed, medium), int(seed-nodeseeds.FaultTolerant-1))
			case seed > nodeseeds.Suspension:
				runWithSuspensions(newWorld(t, seed, medium), seed)
			case seed > nodeseeds.Full:
				runOutOfSpace(newRoom(t, seed, medium), seed)
			case seed > nodeseeds.Live:
				runWithLiveRestarts(t, seed, medium)
			case seed > nodeseeds.LiveRestore:
				runWithLiveRestores(newRoom(t, seed, medium))
			case seed > nodeseeds.Share:
				runWithShare(newRoom(t, seed, medium))
			case seed > nodeseeds.Files:
				runWithFiles(newRoom(t, seed, medium))
			case seed > nodeseeds.Firewall:
				runWithFirewall(newRoom(t, seed, medium))
			case seed > nodeseeds.Standby:
				runWithStandby(newRoom(t, seed, medium), seed)
			case seed > nodeseeds.LocalPools:
				runWithLocalPools(newRoom(t, seed, medium), seed)
			case seed > nodeseeds.NAS:
				runWithPool(newRoom(t, seed, medium), seed)
			case seed > nodeseeds.NVRAM:
				runWithNVRAM(newRoom(t, seed, medium), seed)
			case seed > nodeseeds.Recovery:
				runWithRecoveries(newRoom(t, seed, medium), seed)
			case seed > nodeseeds.Pool:
				runWithPool(newRoom(t, seed, medium), seed)
			default:
				run(newWorld(t, seed, medium), seed)
			}
		})
		return
	}
	if seed := deterministic.Number(t, "RINGO_SEED", 0); seed != 0 {
		history, err := buildFor(t, seed).run(seed)
		t.Log("\n" + history)
		require.NoError(t, err)
		return
	}
	if os.Getenv("RINGO_FIRST_SEED")+os.Getenv("RINGO_NODE_SEEDS") != "" {
		first, last := deterministic.Range(t, "RINGO_NODE_SEEDS", 0)
		buildFor(t, last).runSeeds(t, first, last)
		return
	}
	s := build(t)
	for _, k := range nodeseeds.Kinds {
		if k.Base < nodeseeds.Release03 {
			s.runKind(t, k)
		}
	}
}

// TestSeedsWithRelease runs the seeds in which one member is of a released version.
func TestSeedsWithRelease(t *testing.T) {
	tier.Long(t)
	for _, k := range nodeseeds.Kinds {
		if k.Base >= nodeseeds.Release03 {
			buildFor(t, k.Base+1).runKind(t, k)
		}
	}
}

func buildFor(t *testing.T, seed uint64) simulation {
	if seed > nodeseeds.Release03 {
		return buildWithRelease(t, releaseOfSeed(seed))
	}
	return build(t)
}

func (s simulation) runKind(t *testing.T, k nodeseeds.Kind) {
	count := tier.Pick(k.Quick, k.All, k.Soak)
	if testing.Short() {
		count = k.Quick
	}
	s.runSeeds(t, k.Base+1, k.Base+count)
}

func (s simulation) runSeeds(t *testing.T, first, last uint64) {
	var failures atomic.Int32
	deterministic.EachSeed(first, last, func(seed uint64) bool {
		passed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			history, err := s.run(seed)
			if err != nil {
				t.Fatalf("%v; RINGO_SEED=%d repeats it\n%s", err, seed, history)
			}
			if seed%20 == 0 && !tier.Quick() {
				again, _ := s.run(seed)
				require.Equal(t, history, again, "the history of a second run")
			}
		})
		return passed || failures.Add(1) < 5
	})
}

// simulation is the deterministic build of this package.
type simulation struct {
	life   context.Context
	binary *deterministic.Binary
}

func build(t *testing.T, edits ...deterministic.Edit) simulation { return buildWith(t, nil, edits...) }

func buildWith(t *testing.T, flags []string, edits ...deterministic.Edit) simulation {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, mediumFile), mediumtest.Disk(t), 0o600))
	binary, err := deterministic.BuildWith(t.Context(), dir, flags, edits...)
	require.NoError(t, err)
	return simulation{t.Context(), binary}
}

// run returns the history of a seed, and an error if a promise was broken.
func (s simulation) run(seed uint64) (string, error) {
	ctx, cancel := context.WithTimeout(s.life, hangTime)
	defer cancel()
	history, err := s.binary.Run(ctx, "TestSeeds", fmt.Sprint("RINGO_SEED=", seed))
	return string(history), err
}
