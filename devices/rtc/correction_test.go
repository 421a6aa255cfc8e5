package rtc_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestGuestKeepsItsOffsetWhenTheWallTimeSteps(t *testing.T) {
	f := newFixture()
	f.out(4, 0x23) // two hours ahead
	for year, want := range map[int]uint8{2033: 0x33, 2020: 0x20} {
		f.clock.SetWall(time.Date(year, 3, 1, 10, 0, 0, 0, time.UTC))
		f.Reset()
		require.Equal(t, want, f.in(9))
		require.EqualValues(t, 0x12, f.in(4))
	}
}

func TestAlarmFollowsAStepOfTheWallTime(t *testing.T) {
	f := newFixture()
	f.out(5, 0x23) // at 23:00:00
	f.out(0x0B, 0x22)
	f.clock.SetWall(epoch.Add(time.Hour))
	f.clock.Advance(60 * time.Second)
	require.False(t, f.irq.Level())
	f.clock.Advance(time.Second)
	require.True(t, f.irq.Level())
}
