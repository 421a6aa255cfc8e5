package hv

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A device's timer takes time of the guest, also of one that causes no exit.
func TestTimersAreCharged(t *testing.T) {
	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	b := v.board
	b.meter.Clock(b.clock).NewTimer(func() { time.Sleep(2 * time.Millisecond) }).Reset(0)
	require.Eventually(t, func() bool { return v.host.fake.Charged.Load() >= 2e6 }, time.Minute, time.Millisecond)
	v.close(t)
}

func TestOrdinaryVMNeedsFewMiB(t *testing.T) {
	c := Config{Machine: MachineRingo2, VCPUs: 1}
	require.Less(t, c.HostMemory(1, 1), uint64(5<<19))
	c.VCPUs = 4
	require.Less(t, c.HostMemory(1, 1), uint64(4<<20))
}
