package rtc_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
)

// nextSecond is when the clock of a fixture first counts a second.
const nextSecond = 750 * time.Millisecond

// Each interrupt is seen by the access that races with it, or comes right after it.
func TestInterruptsOnAMovingClock(t *testing.T) {
	const period = time.Second / 1024
	for name, c := range map[string]struct {
		flag         uint8
		event, quiet time.Duration
	}{
		"periodic": {0x40, 2 * period, period},
		"update":   {0x10, nextSecond, 0},
		"alarm":    {0x20, nextSecond, 0},
	} {
		for _, catchUp := range []bool{false, true} {
			for _, race := range clocktest.Races() {
				for _, loc := range []uint8{0x0A, 0x0B, 0x0C} {
					f, seen := newFixture(), uint8(0)
					if catchUp {
						f.CatchUp()
					}
					f.out(3, 0x59) // the alarm is at 21:59:00
					f.out(5, 0x21)
					f.out(0x0B, c.flag|2)
					f.clock.Advance(c.quiet + time.Microsecond)
					f.in(0x0C)
					race.Run(f.clock, c.event, func() {
						if loc == 0x0C {
							seen = f.in(loc)
						} else {
							f.out(loc, f.in(loc))
						}
					})
					f.clock.Advance(16 * race.Step)
					require.True(t, seen&c.flag != 0 || f.irq.Level(), "%s, register %X, %+v", name, loc, race)
					if c.flag != 0x20 {
						f.in(0x0C)
						f.clock.Advance(time.Second + 16*race.Step)
						require.True(t, f.irq.Level(), "the next one: %s, register %X, %+v", name, loc, race)
					}
				}
			}
		}
	}
}

func TestSettingTheYearKeepsTheTimeOnAMovingClock(t *testing.T) {
	f := newFixture()
	f.clock.SetStep(time.Millisecond)
	for range 2000 {
		f.out(9, 0x26)
	}
	require.Zero(t, f.Offset())
}
