package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// earlyHalts plays requests after which g works for some ticks and halts, and counts the early halts.
func earlyHalts(g *Guest, requests int, work uint64, slowDisk bool) (n int) {
	c := &cpus[0]
	for range requests {
		early := c.haltsEarly(g, 1)
		if early {
			n++
			c.beginHalt(g)
		}
		g.RunTicks += work
		if !early || slowDisk {
			c.beginHalt(g)
		}
	}
	return n
}

func TestEarlyHaltFollowsTheGuest(t *testing.T) {
	resetGuests(1)
	g := new(Guest)
	require.Zero(t, earlyHalts(g, 100, haltSoonTicks, false), "it has other work")
	require.Greater(t, earlyHalts(g, 100, 100, false), 85, "it waits")
	require.Less(t, earlyHalts(g, 100, haltSoonTicks, false), probeEvery, "it has other work again")
	require.LessOrEqual(t, earlyHalts(g, 100, 100, true), 20, "the disk is slow")
	g.kicked.Store(1)
	require.Zero(t, earlyHalts(g, 100, 100, false), "an interrupt waits")
}

func TestEarlyHaltIsBounded(t *testing.T) {
	resetGuests(1)
	c, g, limit := &cpus[0], new(Guest), 1+maxEarlyHaltMicros*ticksPerUs
	earlyHalts(g, sureHalts, 100, false)
	for timer, want := range map[uint64]uint64{0: limit, 7: 7, limit + 1: limit} {
		g.WakeTSC = timer
		require.True(t, c.haltsEarly(g, 1))
		require.Equal(t, want, c.beginHalt(g))
	}
	g.WakeTSC = 0
	require.Zero(t, c.beginHalt(g), "an idle guest sets no timer")
}
