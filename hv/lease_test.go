package hv

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
)

// A vCPU has set its timer by the deadline at its entry, and would run on until then.
func TestShorterLeaseInterruptsTheVCPUs(t *testing.T) {
	v := newTestVM(t, nil, forever)
	defer v.close(t)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	request := &v.board.cpus[0].area.Request
	for i, c := range []struct {
		lease      time.Duration
		interrupts bool
	}{{2 * time.Hour, true}, {3 * time.Hour, false}, {time.Hour, true}} {
		request.Store(0)
		v.Lease(time.Now().Add(c.lease))
		require.Equal(t, c.interrupts, request.Load()&vcpu.RequestExit != 0, "lease %d", i)
	}
}

func TestLeaseKeepsAnEarlierLimit(t *testing.T) {
	v := newTestVM(t, nil, forever)
	defer v.close(t)
	require.NoError(t, v.Start())
	require.NoError(t, v.RunUntil(time.Hour))
	limit := v.board.backVM.Area().RunUntil.Load()
	v.Lease(time.Now().Add(2 * time.Hour))
	require.Equal(t, limit, v.board.backVM.Area().RunUntil.Load())
}
