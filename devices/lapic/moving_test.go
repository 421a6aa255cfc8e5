package lapic_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
	"ringo/devices/lapic"
	"ringo/vcpu/apic"
	"ringo/vcpu/apic/apictest"
	"ringo/x86"
)

// The timer expires while the guest reads it, and while the VM is paused and resumed.
func TestTimerOnAMovingClock(t *testing.T) {
	const vector, count, oneShot, periodic, deadline = 0xEC, 10_000_000, 0, 1, 2
	for _, mode := range []uint64{oneShot, periodic, deadline} {
		for _, race := range clocktest.Races() {
			clock, vm := clocktest.NewFake(time.Time{}), apictest.New(1, hz)
			a, tsc := vm.CPU[0], func() uint64 { return uint64(clock.Now()) }
			l := lapic.New(vm.Shared, a, lapic.Host{TSC: tsc, Wake: vm.Wake})
			l.Store(0xF0, 4, 0x1FF)
			l.Store(0x3E0, 4, 0xB)
			l.Store(0x320, 4, mode<<17|vector)
			l.Store(0x380, 4, count)
			require.True(t, l.WriteMSR(x86.MSRTSCDeadline, count))
			race.Run(clock, count, func() {
				require.LessOrEqual(t, l.Load(0x390), uint64(count))
				require.NoError(t, l.Pause(t.Context()))
				require.NoError(t, l.Resume())
			})
			clock.Advance(time.Millisecond)
			apic.TimerDue(a, tsc())
			got, _ := apic.Pending(a)
			require.EqualValues(t, vector, got, "mode %d, %+v", mode, race)
			clock.Advance(count)
			require.Equal(t, mode == periodic, apic.TimerDue(a, tsc()), "the next one: mode %d, %+v", mode, race)
		}
	}
}
