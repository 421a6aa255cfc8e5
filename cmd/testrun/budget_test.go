package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// steps is work on the fake clock: so many steps of one length.
type steps struct {
	batches
	each time.Duration
}

func (w steps) run(ctx context.Context, j *job) error {
	for !j.complete() {
		select {
		case <-time.After(w.each):
			j.record(record{Amount: 1})
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// soaks runs parts with a budget again and again, each time with the records of the last.
type soaks struct {
	works   []steps
	records [][]record
}

func (s *soaks) run(t *testing.T, budget time.Duration) (amounts []uint64, ok bool) {
	all := suite{openEnded: true}
	for _, w := range s.works {
		all.parts = append(all.parts, part{work: w})
	}
	r := newRunner("", all, new(strings.Builder))
	r.unrecorded = context.Canceled
	for i, records := range s.records {
		r.jobs[i].records = records
	}
	began := time.Now()
	r.run(t.Context(), budget)
	require.LessOrEqual(t, time.Since(began), budget)
	s.records = nil
	for _, j := range r.jobs {
		s.records, amounts = append(s.records, j.records), append(amounts, j.progress().amount)
	}
	return amounts, r.summarize(false)
}

func stepsOf(total uint64, each time.Duration) steps { return steps{batches{total: total}, each} }

func TestBudgetIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := soaks{works: []steps{stepsOf(1e6, time.Second), stepsOf(60, time.Second), stepsOf(1e6, time.Second)}}
		amounts, ok := s.run(t, time.Hour)
		require.True(t, ok)
		require.EqualValues(t, 60, amounts[1])
		require.InDelta(t, 3600, amounts[0]+amounts[1]+amounts[2], 10, "what one part leaves goes to the others")
		require.InDelta(t, amounts[0], amounts[2], 900)
	})
}

func TestShortBudgetsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := soaks{works: []steps{stepsOf(1e6, 50*time.Second), stepsOf(1e6, 50*time.Second)}}
		amounts, ok := s.run(t, time.Minute)
		require.Equal(t, []uint64{1, 0}, amounts)
		require.False(t, ok, "a part has not run")
		amounts, ok = s.run(t, time.Minute)
		require.Equal(t, []uint64{1, 1}, amounts)
		require.True(t, ok)
	})
}

func TestLongStepGetsALongerTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := soaks{works: []steps{stepsOf(1, 25*time.Minute), stepsOf(1e6, time.Second), stepsOf(1e6, time.Second)}}
		var amounts []uint64
		for range 5 {
			amounts, _ = s.run(t, 30*time.Minute)
		}
		require.EqualValues(t, 1, amounts[0])
	})
}

func TestBatchSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seeds, timed := batches{total: 1e6, first: 10}, batches{unit: seconds, total: 600}
		within := func(d time.Duration) context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			t.Cleanup(cancel)
			return ctx
		}
		require.EqualValues(t, 10, seeds.size(t.Context(), 0, 0))
		require.EqualValues(t, 300, seeds.size(t.Context(), 10, 10*time.Second))
		require.EqualValues(t, 1, seeds.size(t.Context(), 1, time.Hour))
		require.EqualValues(t, 90, seeds.size(within(2*time.Minute), 10, 10*time.Second))
		require.EqualValues(t, 0, seeds.size(within(10*time.Second), 10, 10*time.Second))
		require.EqualValues(t, 600, timed.size(t.Context(), 0, 0))
		require.EqualValues(t, 90, timed.size(within(2*time.Minute), 0, 0))
		require.EqualValues(t, 0, timed.size(within(20*time.Second), 90, 100*time.Second))
	})
}
