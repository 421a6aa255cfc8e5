package poolsim

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/deterministic"
	"ringo/testkit/tier"
)

// hangTime is the real time after which a seed counts as hung.
const hangTime = time.Minute

// TestSeeds runs the seeds from RINGO_FIRST_SEED to RINGO_POOL_SEEDS. RINGO_SEED runs one, and prints its
// history. Each seed has a process of its own, in which this test is the simulation.
func TestSeeds(t *testing.T) {
	only := deterministic.Number(t, "RINGO_SEED", 0)
	if deterministic.Active() {
		cryptotest.SetGlobalRandom(t, only)
		synctest.Test(t, func(*testing.T) { newWorld(only).run() })
		return
	}
	binary, err := deterministic.Build(t.Context(), t.TempDir())
	require.NoError(t, err)
	run := func(seed uint64) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), hangTime)
		defer cancel()
		history, err := binary.Run(ctx, "TestSeeds", fmt.Sprint("RINGO_SEED=", seed))
		return string(history), err
	}
	if only != 0 {
		history, err := run(only)
		t.Log("\n" + history)
		require.NoError(t, err)
		return
	}
	var failures atomic.Int32
	first, last := deterministic.Range(t, "RINGO_POOL_SEEDS", tier.Pick[uint64](40, 1000, 100_000))
	deterministic.EachSeed(first, last, func(seed uint64) bool {
		history, err := run(seed)
		if err != nil {
			t.Errorf("%v; RINGO_SEED=%d repeats it\n%s", err, seed, history)
			return failures.Add(1) < 5
		}
		if seed%100 == 0 {
			if again, _ := run(seed); again != history {
				t.Errorf("seed %d has another history in a second run", seed)
			}
		}
		return true
	})
}
