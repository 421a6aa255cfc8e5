package hyperv_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
)

func TestTimersOnAMovingClock(t *testing.T) {
	const direct, periodic = 1<<12 | 0x40<<4 | 1, 2
	for mode, want := range map[uint64]int{direct: 1, direct | periodic: 11} {
		for _, race := range clocktest.Races() {
			g := running(t)
			g.set(count0, 10*ms)
			g.set(config0, mode)
			race.Run(g.clock, 10*time.Millisecond, func() {
				first := g.get(counter)
				g.set(eom, 0)
				g.set(count1, 0)
				require.GreaterOrEqual(t, g.get(counter), first)
			})
			g.clock.Advance(105 * time.Millisecond)
			require.Len(t, g.interrupts, want, "mode %#x, %+v", mode, race)
		}
	}
}

// The expiry passes during the write that enables the timer.
func TestNearTimerOnAMovingClock(t *testing.T) {
	for _, race := range clocktest.Races() {
		g := running(t)
		g.set(count0, 10*ms)
		race.Run(g.clock, 10*time.Millisecond, func() { g.set(config0, 1<<12|0x40<<4|1) })
		g.clock.Advance(time.Millisecond)
		require.Len(t, g.interrupts, 1, "%+v", race)
	}
}
