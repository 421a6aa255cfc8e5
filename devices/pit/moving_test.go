package pit_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
	"ringo/devices/pit"
)

func TestInterruptsOnAMovingClock(t *testing.T) {
	const count = 0x3000
	const period = count * time.Second / pit.Frequency
	for mode, want := range map[uint8]int{0: 1, 2: 11, 3: 11, 4: 1} {
		for _, race := range clocktest.Races() {
			f := newFixture()
			f.out(3, 0x30|mode<<1)
			f.out(0, count&0xFF, count>>8)
			before := f.irq.Rises()
			race.Run(f.clock, period, func() {
				f.status(0)
				require.NoError(t, f.Resume())
			})
			f.clock.Advance(10*period + period/2)
			require.Equal(t, want, f.irq.Rises()-before, "mode %d, %+v", mode, race)
		}
	}
}

// The count runs out before the write that loads it has armed the timer.
func TestShortCountOnAMovingClock(t *testing.T) {
	f := newFixture()
	f.clock.SetStep(time.Millisecond)
	f.out(3, 0x30)
	f.out(0, 2, 0)
	f.clock.Advance(0)
	require.True(t, f.irq.Level())
}
