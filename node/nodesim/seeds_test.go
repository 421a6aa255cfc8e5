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
	"ringo/testkit/tier"
)

// hangTime is the real time after which a seed counts as hung. Most take less than a second.
const hangTime = 5 * time.Minute

// mediumFile holds the disk that machines boot from, beside the directories of the seeds.
const mediumFile = "medium"

// Above poolSeeds worlds have a cluster pool, and above nvramSeeds a VM with its NVRAM there. Above changeSeeds
// faults are aimed at an administrator's changes, and above releaseSeeds one member runs the released version meanwhile.
const (
	poolSeeds     = 1_000_000
	nvramSeeds    = 1_500_000
	nasSeeds      = 1_600_000 // a cluster pool on an NFS server
	localSeeds    = 1_700_000 // nodes on two disks, with local pools
	standbySeeds  = 1_800_000 // two clusters, of which one has a replica of the other's VM
	firewallSeeds = 1_900_000 // VLANs and a firewall
	shareSeeds    = 1_950_000 // a CD on a NAS
	suspendSeeds  = 1_980_000 // HA is suspended and resumed between the faults
	ftSeeds       = 1_990_000 // a fault-tolerant VM
	changeSeeds   = 2_000_000
	releaseSeeds  = 3_000_000
)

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
			case seed > changeSeeds:
				runChanges(newRoom(t, seed, medium), seed)
			case seed > ftSeeds:
				runFaultTolerant(newRoom(t, seed, medium), int(seed-ftSeeds-1))
			case seed > suspendSeeds:
				runWithSuspensions(newWorld(t, seed, medium), seed)
			case seed > shareSeeds:
				runWithShare(newRoom(t, seed, medium))
			case seed > firewallSeeds:
				runWithFirewall(newRoom(t, seed, medium))
			case seed > standbySeeds:
				runWithStandby(newRoom(t, seed, medium), seed)
			case seed > localSeeds:
				runWithLocalPools(newRoom(t, seed, medium))
			case seed > nasSeeds:
				runWithPool(newRoom(t, seed, medium), seed)
			case seed > nvramSeeds:
				runWithNVRAM(newRoom(t, seed, medium), seed)
			case seed > poolSeeds:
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
	if last := deterministic.Number(t, "RINGO_NODE_SEEDS", 0); last != 0 {
		buildFor(t, last).runSeeds(t, deterministic.Number(t, "RINGO_FIRST_SEED", 1), last)
		return
	}
	withLUNs, withPool := tier.Pick[uint64](4, 400, 80_000), tier.Pick[uint64](2, 150, 20_000)
	if testing.Short() {
		withLUNs, withPool = 6, 3
	}
	s := build(t)
	s.runSeeds(t, 1, withLUNs)
	s.runSeeds(t, poolSeeds+1, poolSeeds+withPool)
	s.runSeeds(t, nvramSeeds+1, nvramSeeds+tier.Pick[uint64](0, 30, 3_000))
	s.runSeeds(t, nasSeeds+1, nasSeeds+tier.Pick[uint64](1, 50, 5_000))
	s.runSeeds(t, localSeeds+1, localSeeds+tier.Pick[uint64](2, 100, 10_000))
	s.runSeeds(t, standbySeeds+1, standbySeeds+tier.Pick[uint64](0, 4, 300))
	s.runSeeds(t, firewallSeeds+1, firewallSeeds+tier.Pick[uint64](1, 30, 1_000))
	s.runSeeds(t, shareSeeds+1, shareSeeds+tier.Pick[uint64](1, 30, 2_000))
	s.runSeeds(t, suspendSeeds+1, suspendSeeds+tier.Pick[uint64](0, 30, 3_000))
	s.runSeeds(t, ftSeeds+1, ftSeeds+tier.Pick[uint64](3, 4*ftPlots, 100*ftPlots))
	s.runSeeds(t, changeSeeds+1, changeSeeds+tier.Pick[uint64](3, 100, 10_000))
}

// TestSeedsWithRelease runs the seeds in which one member is of the released version.
func TestSeedsWithRelease(t *testing.T) {
	tier.Long(t)
	buildWithRelease(t).runSeeds(t, releaseSeeds+1, releaseSeeds+tier.Pick[uint64](0, 30, 3_000))
}

func buildFor(t *testing.T, seed uint64) simulation {
	if seed > releaseSeeds {
		return buildWithRelease(t)
	}
	return build(t)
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
