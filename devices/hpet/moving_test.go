package hpet_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
)

func TestInterruptsOnAMovingClock(t *testing.T) {
	for _, mode := range []uint64{0, periodic | setValue, level, narrow} {
		for _, race := range clocktest.Races() {
			for _, reg := range []uint64{config, timer2} {
				f := newFixture()
				f.set(timer2, 4, enable|route21|mode)
				f.set(comparator2, 8, 10*ms)
				f.set(config, 4, run)
				race.Run(f.clock, f.clock.Now()+10*time.Millisecond, func() { f.set(reg, 4, f.get(reg, 4)) })
				f.clock.Advance(time.Millisecond)
				require.Equal(t, 1, f.gsi21.Rises(), "mode %#x, register %#x, %+v", mode, reg, race)
				if mode&periodic != 0 {
					f.clock.Advance(100 * time.Millisecond)
					require.Equal(t, 11, f.gsi21.Rises(), "register %#x, %+v", reg, race)
				}
			}
		}
	}
}

func TestCounterLosesNoTimeOnAMovingClock(t *testing.T) {
	f := newFixture()
	began := f.clock.Now()
	f.set(config, 4, run)
	f.clock.SetStep(time.Microsecond)
	for range 100 {
		f.set(config, 4, run|legacy)
	}
	f.clock.SetStep(0)
	require.EqualValues(t, (f.clock.Now()-began)/10, f.get(counter, 8))
}
