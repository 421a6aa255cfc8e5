package devices_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock"
)

func TestMeter(t *testing.T) {
	now, due := uint64(1e9), 0 // a tick is a nanosecond
	m := devices.NewMeter(func() uint64 { return now }, 1e9, 10, func() { due++ })
	fake := clock.NewFake(time.Time{})
	timer := m.Clock(fake).NewTimer(func() { now += 600_000 })
	for _, want := range []int{0, 1, 1} {
		timer.Reset(0)
		fake.Advance(0)
		require.Equal(t, want, due, "it is told once, at a millisecond")
	}
	require.EqualValues(t, 1_800_000, m.Collect())

	start, worked := now, uint64(0)
	for now < start+10e9 {
		now += uint64(m.Pace(func() {
			require.NotZero(t, m.Pace(func() { t.Error("two turns at a time") }))
			now, worked = now+3e6, worked+3e6
		}))
	}
	require.InEpsilon(t, 1e9, worked, 0.01, "a tenth of ten seconds")
}
