package acpipm_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/acpipm"
	"ringo/devices/clock/clocktest"
)

func TestTimerOnAMovingClock(t *testing.T) {
	const half = 1 << 23 * time.Second / acpipm.TimerFrequency
	for _, race := range clocktest.Races() {
		f := newFixture(24)
		f.out16(2, 1)
		race.Run(f.clock, half, func() {
			first := f.in(8, 4)
			f.out16(2, 1)
			require.GreaterOrEqual(t, f.in(8, 4), first)
		})
		f.clock.Advance(time.Millisecond)
		require.True(t, f.sci.Level(), "%+v", race)
		f.out16(0, 1)
		require.False(t, f.sci.Level(), "%+v", race)
		f.clock.Advance(half)
		require.True(t, f.sci.Level(), "the next one: %+v", race)
	}
}
