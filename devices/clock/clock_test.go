package clock_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock"
	"ringo/devices/clock/clocktest"
)

var (
	_ devices.Clock = (*clock.Real)(nil)
	_ devices.Clock = (*clocktest.Fake)(nil)
)

func TestRealPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewReal(nil)
		var fired atomic.Int32
		timer := c.NewTimer(func() { fired.Add(1) })
		timer.Reset(10 * time.Second)
		time.Sleep(4 * time.Second)
		require.NoError(t, c.Pause(t.Context()))
		require.NoError(t, c.Pause(t.Context()))
		require.Equal(t, 4*time.Second, c.Now())
		time.Sleep(time.Minute)
		require.Equal(t, 4*time.Second, c.Now())
		require.Zero(t, fired.Load())
		c.Resume()
		c.Resume()
		time.Sleep(6*time.Second - 1)
		require.Zero(t, fired.Load())
		time.Sleep(2 * time.Nanosecond)
		require.Equal(t, int32(1), fired.Load())
		time.Sleep(time.Hour)
		require.Equal(t, int32(1), fired.Load(), "once")
	})
}

func TestRealTimerStopAndReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewReal(nil)
		var at atomic.Int64
		timer := c.NewTimer(func() { at.Store(int64(c.Now())) })
		timer.Reset(time.Second)
		timer.Stop()
		time.Sleep(2 * time.Second)
		require.Zero(t, at.Load())
		timer.Reset(time.Hour)
		timer.Reset(time.Second)
		time.Sleep(2 * time.Second)
		require.Equal(t, int64(3*time.Second), at.Load())
		require.NoError(t, c.Pause(t.Context()))
		timer.Reset(-5)
		time.Sleep(time.Second)
		require.Equal(t, int64(3*time.Second), at.Load(), "paused")
		c.Resume()
		time.Sleep(time.Nanosecond)
		require.Equal(t, int64(4*time.Second), at.Load())
	})
}

func TestRealSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewReal(nil)
		require.NoError(t, c.Pause(t.Context()))
		c.Set(time.Hour)
		require.Equal(t, time.Hour, c.Now())
		c.Resume()
		time.Sleep(time.Second)
		require.Equal(t, time.Hour+time.Second, c.Now())
	})
}

// TestRealPauseWaits: a timer's function that has begun is over when Pause
// returns, or Pause says that it is not.
func TestRealPauseWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewReal(func(any) { time.Sleep(time.Second) })
		over := false
		c.NewTimer(func() {
			time.Sleep(10 * time.Second)
			over = true
			panic("what it does about a panic belongs to it")
		}).Reset(0)
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		require.ErrorIs(t, c.Pause(ctx), context.DeadlineExceeded)
		at := c.Now()
		require.NoError(t, c.Pause(t.Context()))
		require.True(t, over)
		require.Equal(t, at, c.Now(), "it stood still from the first Pause on")
	})
}

func TestRealPanicIsCaught(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got atomic.Value
		c := clock.NewReal(func(v any) { got.Store(v) })
		c.NewTimer(func() { panic("boom") }).Reset(0)
		time.Sleep(time.Nanosecond)
		require.Equal(t, "boom", got.Load())
	})
}

func TestFakeOrder(t *testing.T) {
	c := clocktest.NewFake(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	var order []string
	b := c.NewTimer(func() { order = append(order, "b") })
	a := c.NewTimer(func() {
		order = append(order, "a")
		require.Equal(t, time.Second, c.Now())
		b.Reset(time.Second)
	})
	stopped := c.NewTimer(func() { order = append(order, "stopped") })
	a.Reset(time.Second)
	stopped.Reset(time.Second)
	stopped.Stop()
	require.Equal(t, 1, c.Armed())
	c.Advance(1999 * time.Millisecond)
	require.Equal(t, []string{"a"}, order)
	c.Advance(time.Millisecond)
	require.Equal(t, []string{"a", "b"}, order)
	require.Equal(t, 7, c.Wall().Second())
	c.SetWall(time.Unix(0, 0))
	require.Equal(t, int64(0), c.Wall().Unix())
}
