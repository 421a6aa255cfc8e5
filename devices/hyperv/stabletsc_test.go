package hyperv_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
	"ringo/devices/hyperv"
	"ringo/vcpu"
)

const reenlightenment, tscEmulation, emulationStatus, invariantTSC = 0x106, 0x107, 0x108, 0x118

func withStableTSC(t *testing.T) *guest {
	g := &guest{t: t, clock: clocktest.NewFake(time.Time{}), areas: []*vcpu.Area{{ID: 0}, {ID: 1}}, perNano: 2}
	g.Interface = hyperv.New(hyperv.Config{
		Clock: g.clock, Memory: devtest.NewMemory(64 << 10), Areas: g.areas, TSC: g.tsc, TSCHz: 2e9,
		Uptime: func() int64 { return 0 }, StableTSC: true,
	})
	return g
}

// The values are those that Linux writes as a nested hypervisor.
func TestANestedHypervisorAsksForAStableTSC(t *testing.T) {
	const notify = 1<<32 | 1<<16 | 0xEE
	g := withStableTSC(t)
	g.set(reenlightenment, notify)
	g.set(tscEmulation, 1)
	g.set(emulationStatus, 0)
	g.set(invariantTSC, 1)
	require.False(t, g.WriteMSR(0, 0x4000_0000+emulationStatus, 1))
	require.False(t, g.WriteMSR(0, 0x4000_0000+invariantTSC, 0))
	require.False(t, g.WriteMSR(0, 0x4000_0000+invariantTSC, 3))

	moved := withStableTSC(t)
	devtest.RoundTrip(t, g, moved)
	devtest.Golden(t, "testdata/hyper-v-stable-tsc.state", g, moved)
	registers := func() []uint64 {
		return []uint64{moved.get(reenlightenment), moved.get(tscEmulation), moved.get(emulationStatus), moved.get(invariantTSC)}
	}
	require.Equal(t, []uint64{notify, 1, 0, 1}, registers())
	moved.Reset()
	require.Equal(t, []uint64{0, 0, 0, 0}, registers())
}
