package nucleus

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/nucleus/reg"
)

var fakeCollector struct {
	marking   uint32
	dedicated int64
	idle      uint64
}

// TestMarkWorkersGetSpareCPUs: the test image's group collector shows the same with the real runtime.
func TestMarkWorkersGetSpareCPUs(t *testing.T) {
	was, rt := collector, &fakeCollector
	defer func() { collector = was }()
	limitMarkWorkers() // without addresses
	collector.marking, collector.dedicated, collector.idle =
		uintptr(unsafe.Pointer(&rt.marking)), uintptr(unsafe.Pointer(&rt.dedicated)), uintptr(unsafe.Pointer(&rt.idle))
	for _, c := range []struct {
		cpus, guests                uint32
		dedicated, idle             int64
		wantDedicated, wantMostIdle int64
	}{
		{64, 64, 16, 49, 1, 0},
		{64, 60, 16, 49, 4, 0},
		{64, 40, 16, 49, 16, 8},
		{64, 0, 16, 49, 16, 48},
		{1, 1, 0, 2, 0, 1},
	} {
		resetGuests(c.cpus)
		setTSCFrequency(100_000_000_000) // the test may be slow
		for i := range c.guests {
			switch i % 3 {
			case 0:
				cpus[i].guest = 1
			case 1:
				cpus[0].guestCount.Add(1)
			case 2:
				cpus[i].guestStart = reg.ReadTSC()
			}
		}
		rt.marking, rt.dedicated, rt.idle = 0, c.dedicated, uint64(c.idle)<<32|1
		limitMarkWorkers()
		require.Equal(t, c.dedicated, rt.dedicated, "no collection yet")
		rt.marking = 1
		limitMarkWorkers()
		require.Equal(t, c.wantDedicated, rt.dedicated, "%+v", c)
		require.Equal(t, uint64(c.wantMostIdle)<<32|1, rt.idle, "%+v", c)
		rt.dedicated = 99
		limitMarkWorkers()
		require.EqualValues(t, 99, rt.dedicated, "once in a collection")
	}
}
