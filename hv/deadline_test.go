package hv

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDeadline(t *testing.T) {
	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	require.NoError(t, v.RunUntil(20*time.Millisecond))
	require.Equal(t, CauseDeadline, v.wait(t).Cause)
	require.Equal(t, StatePaused, v.State())
	require.NoError(t, v.RunUntil(0))
	require.NoError(t, v.Resume())
	require.Equal(t, StateRunning, v.State())
	v.close(t)
}

// TestLease has a limit that outlives runs.
func TestLease(t *testing.T) {
	v := newTestVM(t, nil, forever)
	v.Lease(time.Now())
	require.NoError(t, v.Start())
	require.Equal(t, CauseDeadline, v.wait(t).Cause, "it holds from the start on")
	v.Lease(time.Now().Add(time.Hour))
	require.NoError(t, v.Resume())
	require.NoError(t, v.RunUntil(0))
	require.NoError(t, v.Reset())
	require.Equal(t, StateRunning, v.State())
	v.Lease(time.Now().Add(10 * time.Millisecond))
	require.Equal(t, CauseDeadline, v.wait(t).Cause, "the reset has not ended it")
	require.NoError(t, v.Stop())
	require.NoError(t, v.Start())
	require.Equal(t, CauseDeadline, v.wait(t).Cause, "it holds for the next run")
	require.NoError(t, v.RunUntil(time.Hour))
	require.NoError(t, v.Resume())
	require.Equal(t, CauseDeadline, v.wait(t).Cause, "nothing else makes it longer")
	v.Lease(time.Time{})
	require.NoError(t, v.Resume())
	require.Equal(t, StateRunning, v.State())
	v.close(t)
}

// TestDeadlineMoved: a deadline that was moved after a vCPU saw that it had passed
// does not pause the VM.
func TestDeadlineMoved(t *testing.T) {
	v := newTestVM(t, nil, ticks)
	require.NoError(t, v.Start())
	require.NoError(t, v.operate("hold", func() error { // so that expire has to wait
		v.board.runUntil(1)
		for !v.board.expired.Load() {
			time.Sleep(time.Millisecond)
		}
		v.board.runUntil(0)
		return nil
	}))
	before := len(v.printed())
	require.Eventually(t, func() bool { return len(v.printed()) > before }, time.Minute, time.Millisecond)
	require.Equal(t, StateRunning, v.State())
	v.close(t)
}

// TestStallWhileLeaseIsSet: time that passes between the readings of the two clocks does not
// lengthen the lease.
func TestStallWhileLeaseIsSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		vm := &VM{host: &Host{TSCHz: uint64(time.Second), TSC: func() uint64 {
			time.Sleep(2 * time.Second)
			return uint64(time.Since(start))
		}}}
		vm.Lease(start.Add(3 * time.Second))
		require.EqualValues(t, 3*time.Second, vm.lease)
	})
}

// TestPastLeaseIsOverAtOnce, also before the TSC has ticked again.
func TestPastLeaseIsOverAtOnce(t *testing.T) {
	const now = 1000
	vm := &VM{host: &Host{TSCHz: uint64(time.Second), TSC: func() uint64 { return now }}}
	vm.Lease(time.Now().Add(-time.Minute))
	require.NotZero(t, vm.lease)
	require.LessOrEqual(t, vm.lease, uint64(now))
}

// TestNothingRunsWithoutLease: no operation reports as running a VM whose lease is over, not
// even until its vCPUs have noticed.
func TestNothingRunsWithoutLease(t *testing.T) {
	v, w := newTestVM(t, nil, counter), newTestVM(t, nil, counter)
	held := func(v *testVM, operation func() error) {
		t.Helper()
		v.Lease(time.Now())
		require.NoError(t, operation())
		require.Equal(t, StatePaused, v.State())
		require.Equal(t, CauseDeadline, v.Reason().Cause)
		require.Equal(t, CauseDeadline, v.wait(t).Cause)
		v.Lease(time.Time{})
		require.NoError(t, v.Resume())
		printsMore(t, v)
	}
	held(v, v.Start)
	require.NoError(t, v.Pause(t.Context()))
	held(v, v.Resume)
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	send(t, d, a)
	held(v, d.Abort)
	held(w, func() error { return a.Activate(true) })
	v.close(t)
	w.close(t)
}
