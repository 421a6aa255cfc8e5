package watchdog_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
	"ringo/devices/watchdog"
	"ringo/snapshot"
)

type fixture struct {
	*watchdog.Watchdog
	clock    *clocktest.Fake
	expiries int
}

// newFixture has a watchdog that restarts the machine.
func newFixture() *fixture {
	f := &fixture{clock: clocktest.NewFake(time.Unix(0, 0))}
	f.Watchdog = watchdog.New(f.clock, func() {
		f.expiries++
		f.Reset()
	})
	return f
}

func (f *fixture) out(reg uint64, v byte) { f.Write(reg, []byte{v, 0, 0, 0}) }

func (f *fixture) in(reg uint64) uint64 {
	p := make([]byte, 4)
	f.Read(reg, p)
	return devices.Value(p)
}

func (f *fixture) expiresIn(t *testing.T, d time.Duration) {
	t.Helper()
	f.clock.Advance(d - time.Millisecond)
	require.Zero(t, f.expiries)
	f.clock.Advance(time.Millisecond)
	require.Equal(t, 1, f.expiries)
}

func TestCountdown(t *testing.T) {
	f := newFixture()
	f.out(watchdog.RegTimeout, 10)
	f.clock.Advance(time.Hour)
	f.out(watchdog.RegControl, 1)
	for range 5 {
		f.clock.Advance(9500 * time.Millisecond)
		require.EqualValues(t, 1, f.in(watchdog.RegCountdown))
		f.out(watchdog.RegCountdown, 0)
	}
	f.out(watchdog.RegControl, 0)
	require.Zero(t, f.clock.Armed())
	f.out(watchdog.RegControl, 1)
	f.expiresIn(t, 10*time.Second)
	require.Equal(t, []uint64{0, 1}, []uint64{f.in(watchdog.RegControl), f.in(watchdog.RegStatus)})
	f.out(watchdog.RegStatus, 1)
	require.Zero(t, f.in(watchdog.RegStatus))
}

func TestSavedState(t *testing.T) {
	f := newFixture()
	f.out(watchdog.RegTimeout, 10)
	f.out(watchdog.RegControl, 1)
	f.clock.Advance(2300 * time.Millisecond)
	golden, err := os.ReadFile("testdata/watchdog-1.state")
	require.NoError(t, err)
	require.Equal(t, golden, devtest.State(t, f))
	to, schema := newFixture(), snapshot.Schema{Name: "watchdog", Version: 1}
	to.clock.Advance(time.Hour)
	require.NoError(t, to.Restore(schema, snapshot.NewDecoder(schema, golden)))
	to.expiresIn(t, 7700*time.Millisecond)
}

func TestStalledGuestIsNotBlamed(t *testing.T) {
	f, stalled := newFixture(), true
	f.IsGuestStalled = func() bool { return stalled }
	f.out(watchdog.RegTimeout, 5)
	f.out(watchdog.RegControl, 1)
	f.clock.Advance(time.Minute)
	stalled = false
	f.clock.Advance(4 * time.Second)
	require.Zero(t, f.expiries)
	f.clock.Advance(time.Second)
	require.Equal(t, 1, f.expiries)
}
