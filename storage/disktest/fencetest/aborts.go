package fencetest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// The key of node n is n times keyStep. Node 1 is the victim.
const keyStep, victim = 10, 10

// contract is how a node becomes a writer, and takes the victim's place.
type contract[D reserved] struct {
	own   func(ctx context.Context, d D, key uint64) error
	join  func(ctx context.Context, d D, key uint64) error // before the victim is preempted
	fence func(ctx context.Context, d D, key uint64) error
}

// abortFault is what becomes of the abort of the victim's write.
type abortFault struct {
	name     string
	stall    time.Duration // of the write
	limit    time.Duration // after which the target fails an abort; 0: never
	cut      time.Duration // after which the abort loses its path; 0: never
	provable bool          // by every transport, without an administrator
}

var abortFaults = []abortFault{
	{name: "slow", stall: 2 * time.Second, provable: true},
	{name: "slower than its caller", stall: 8 * time.Second, provable: true},
	{name: "slower than a command", stall: 25 * time.Second, provable: true},
	{name: "just in time", stall: 8 * time.Second, limit: 10 * time.Second, provable: true},
	{name: "failed", stall: 40 * time.Second, limit: 10 * time.Second},
	{name: "failed at once", stall: 20 * time.Second, limit: time.Millisecond},
	{name: "path lost", stall: 8 * time.Second, cut: time.Second, provable: true},
	{name: "path lost and very slow", stall: 25 * time.Second, cut: time.Second},
	{name: "path lost and failed", stall: 40 * time.Second, limit: 10 * time.Second, cut: time.Second},
}

// testAborts keeps a write of the victim in the back end, while one node after the other tries to fence.
func (c contract[D]) testAborts(t *testing.T, s suite[D]) {
	for _, f := range abortFaults {
		for _, next := range []string{"the same node", "the same node reopened", "another node"} {
			s.run(t, fmt.Sprintf("abort %s, then %s", f.name, next), f.limit, func(t *testing.T, a Array[D]) {
				c.testAbort(t, a, f, next, s.slack())
			})
		}
	}
}

func (c contract[D]) testAbort(t *testing.T, a Array[D], f abortFault, next string, slack time.Duration) {
	const patience, pause = 5 * time.Second, 300 * time.Millisecond
	old, d, key := a.Open(1), a.Open(2), uint64(2*keyStep)
	require.NoError(t, c.own(t.Context(), old, victim))
	require.NoError(t, c.join(t.Context(), d, key))
	other := a.Open(3)
	require.NoError(t, c.join(t.Context(), other, 3*keyStep))
	require.NoError(t, write(old, 1))

	a.StallWrite()
	start(old, block.Write, sector(9))
	time.Sleep(pause)
	lands := time.Now().Add(f.stall)
	defer time.AfterFunc(f.stall, a.FinishWrite).Stop()
	if f.cut != 0 {
		defer time.AfterFunc(f.cut, a.CutAbort).Stop()
	}
	try := func() error {
		limit := patience
		if time.Now().After(lands) {
			limit += slack
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		err := c.fence(ctx, d, key)
		require.False(t, err == nil && time.Now().Before(lands), "success while the victim's write is still running")
		require.NotZero(t, fences(t, other).Owner, "without a reservation the victim may write")
		return err
	}

	err := try()
	if err != nil {
		require.ErrorIs(t, err, block.ErrUnproven)
		switch next {
		case "the same node reopened":
			require.NoError(t, d.Close())
			d = a.Open(2)
		case "another node":
			d, key = other, 3*keyStep
		}
	}
	for err != nil && time.Since(lands) < 2*patience+slack {
		time.Sleep(pause)
		err = try()
	}
	if w, ok := any(d).(block.Waiver); err != nil && ok && !f.provable {
		require.ErrorIs(t, err, block.ErrUnproven)
		waived, failure := w.WaiveAborts(t.Context())
		require.NoError(t, failure)
		require.True(t, waived)
		err = try()
	}
	require.NoError(t, err, "after the victim's write has ended")
	require.NotContains(t, fences(t, d).Keys, uint64(victim))
	require.NoError(t, write(d, 2))
	require.Error(t, write(old, 9))
	requireContent(t, d, 2)
}
