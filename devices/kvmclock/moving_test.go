package kvmclock_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/x86"
)

func TestPausesLoseNoTimeOnAMovingClock(t *testing.T) {
	f := newFixture(devtest.NewMemory(64<<10), 0)
	require.True(t, f.WriteMSR(0, x86.MSRKVMSystemTimeNew, 0x1001))
	f.clock.SetStep(time.Millisecond)
	require.NoError(t, f.Pause(t.Context()))
	f.clock.Advance(time.Second)
	f.CatchUp()
	f.clock.SetStep(0) // the VM's TSC stands from here until it runs
	require.NoError(t, f.Resume())
	require.InDelta(t, f.clock.Now(), f.guestTime(t, 0, 0x1000), 10)
}
