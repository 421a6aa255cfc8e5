package budget

import (
	"math"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFixed(t *testing.T) {
	a := Fixed(100)
	require.True(t, a.Take(100))
	require.False(t, a.Take(1))
	a.Give(30)
	require.False(t, a.Take(math.MaxUint64))
	a.Force(50)
	require.EqualValues(t, 120, a.Used())
	require.False(t, a.Take(0), "while it is overdrawn")
	a.Give(120)
	require.True(t, a.Take(1))
}

func TestFromASource(t *testing.T) {
	source := Fixed(100)
	a, b := From(source), From(source)
	require.True(t, a.Take(60))
	require.False(t, b.Take(60))
	require.Zero(t, b.Used())
	b.Force(60)
	a.Give(60)
	require.Equal(t, []uint64{0, 60, 60}, []uint64{a.Used(), b.Used(), source.Used()})
}

func TestCapped(t *testing.T) {
	source := Fixed(100)
	a := Capped(source, 60)
	require.False(t, a.Take(61))
	require.True(t, source.Take(50))
	require.False(t, a.Take(60))
	source.Give(50)
	require.True(t, a.Take(60), "a refusal of the source uses nothing of the cap")
	a.Give(60)
	require.Zero(t, source.Used())
}

func TestNilGrantsEverything(t *testing.T) {
	var a *Account
	require.True(t, a.Take(math.MaxUint64))
	a.Force(1)
	a.Give(1)
	require.Zero(t, a.Used()+a.Limit())
}

func TestConcurrentTakersShareTheBudget(t *testing.T) {
	a := Fixed(10_000)
	var granted atomic.Uint64
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for a.Take(1) {
				granted.Add(1)
			}
		})
	}
	all.Wait()
	require.EqualValues(t, 10_000, granted.Load())
}
