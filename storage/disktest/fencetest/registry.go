package fencetest

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

type registryArray = Array[block.Registry]

// Registry tests an implementation of block.Registry.
func Registry(t *testing.T, newArray NewArray[block.Registry]) {
	testRegistry(t, suite[block.Registry]{newArray: newArray})
}

// RegistryInRealTime runs the tests of Registry against a real target, all in parallel. It takes about a minute.
func RegistryInRealTime(t *testing.T, newArray NewArray[block.Registry]) {
	var tests sync.WaitGroup
	defer tests.Wait()
	testRegistry(t, suite[block.Registry]{newArray, &tests})
}

func testRegistry(t *testing.T, s suite[block.Registry]) {
	s.run(t, "many writers", 0, testManyWriters)
	s.run(t, "evict", 0, func(t *testing.T, a registryArray) { testRemoval(t, a, block.Registry.Evict) })
	s.run(t, "sweep", 0, func(t *testing.T, a registryArray) { testRemoval(t, a, block.Registry.Sweep) })
	s.run(t, "disconnect", 0, testDisconnect)
	register := func(ctx context.Context, r block.Registry, key uint64) error { return r.Register(ctx, key) }
	contract[block.Registry]{
		own: register, join: register,
		fence: func(ctx context.Context, r block.Registry, key uint64) error { // as a router does
			if r.State().Registered == 0 {
				if err := r.Register(ctx, key); err != nil {
					return err
				}
			}
			return r.Evict(ctx, victim)
		},
	}.testAborts(t, s)
}

func joined(t *testing.T, a registryArray, node int) block.Registry {
	t.Helper()
	r := a.Open(node)
	require.NoError(t, r.Register(t.Context(), uint64(node*keyStep)))
	return r
}

func testManyWriters(t *testing.T, a registryArray) {
	ctx, one := t.Context(), a.Open(1)
	paths := one.State().Up
	require.Equal(t, block.RegistryState{Up: paths}, one.State())
	requireContent(t, one, 0)
	require.ErrorIs(t, write(one, 9), block.ErrNotSent)
	require.ErrorIs(t, <-start(one, block.Flush, nil), block.ErrNotSent)
	require.ErrorIs(t, one.Evict(ctx, 20), block.ErrFenced)
	require.Error(t, one.Register(ctx, 0))
	requireFences(t, one, 0)

	require.NoError(t, one.Register(ctx, 10))
	require.Equal(t, block.RegistryState{Up: paths, Registered: paths}, one.State())
	two := joined(t, a, 2)
	require.NoError(t, write(one, 1))
	require.NoError(t, write(two, 2))
	requireContent(t, one, 2)
	require.NoError(t, two.Register(ctx, 21))
	requireFences(t, one, 10, 10, 21)

	require.NoError(t, one.Close())
	require.ErrorIs(t, write(one, 9), block.ErrGone)
	requireFences(t, two, 10, 10, 21)
}

// testRemoval removes the holder's key, and then another one by the new holder.
func testRemoval(t *testing.T, a registryArray, remove func(block.Registry, context.Context, ...uint64) error) {
	ctx := t.Context()
	one := joined(t, a, 1)
	two := joined(t, a, 2)
	three := joined(t, a, 3)
	require.Error(t, remove(two, ctx, 10, 20), "its own key")
	require.Error(t, remove(two, ctx, 10, 0))
	require.NoError(t, remove(two, ctx, 15), "a missing key")
	requireFences(t, two, 10, 10, 20, 30)

	var changes atomic.Int32
	one.OnChange(func() { changes.Add(1) })
	require.NoError(t, remove(two, ctx, 10))
	requireFences(t, two, 20, 20, 30)
	require.NoError(t, write(three, 3))
	err := write(one, 9)
	require.True(t, errors.Is(err, block.ErrFenced) || errors.Is(err, block.ErrNotSent), "%v", err)
	require.ErrorIs(t, remove(one, ctx, 20), block.ErrFenced)
	time.Sleep(time.Second)
	require.Zero(t, one.State().Registered)
	require.NotZero(t, changes.Load())

	require.NoError(t, remove(two, ctx, 30))
	requireFences(t, two, 20, 20)
	requireContent(t, one, 3)
	require.NoError(t, one.Register(ctx, 11))
	require.NoError(t, write(one, 1))
}

// testDisconnect has a node give a write up, and evict its own last key.
func testDisconnect(t *testing.T, a registryArray) {
	const stall = 3 * time.Second
	ctx, other, r := t.Context(), joined(t, a, 2), joined(t, a, 1)
	paths := r.State().Up
	a.StallWrite()
	lost := start(r, block.Write, sector(9))
	time.Sleep(300 * time.Millisecond)
	r.Disconnect()
	require.ErrorIs(t, <-lost, block.ErrUnanswered)
	time.Sleep(2 * time.Second)
	require.Eventually(t, func() bool { return r.State().Up == paths }, time.Minute, 100*time.Millisecond) // a real server may be slow
	require.Equal(t, block.RegistryState{Up: paths, Registered: paths - 1}, r.State(), "a new connection has no key")

	require.NoError(t, r.Register(ctx, 11))
	lands := time.Now().Add(stall)
	defer time.AfterFunc(stall, a.FinishWrite).Stop()
	require.NoError(t, r.Evict(ctx, 10))
	require.False(t, time.Now().Before(lands), "success while the lost write is still running")
	require.NoError(t, write(r, 1))
	requireContent(t, other, 1)
}
