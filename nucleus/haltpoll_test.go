package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHaltPollWindow(t *testing.T) {
	resetGuests(1)
	var g Guest
	for i, step := range []struct {
		halted uint64
		woken  bool
		window uint64
	}{{30, false, 0}, {30, true, 10}, {30, true, 20}, {30, true, 40}, {30, true, 40}, {79, true, 80}, {30, false, 40}, {81, true, 0}} {
		g.adaptHaltPoll(step.halted*ticksPerUs, step.woken)
		require.Equal(t, step.window*ticksPerUs, g.haltPoll, "step %d", i)
	}
}

func TestPollingCPUNeedsNoIPI(t *testing.T) {
	resetGuests(2)
	sent, g := asCPU(t, 0), new(Guest)
	g.cpu.Store(1)
	g.state.Store(guestRunning)
	for polls, want := range []uint32{vectorResched, 0} {
		cpus[1].polls.Store(uint32(polls))
		g.Wake()
		vector, _ := sent()
		require.Equal(t, want, vector)
		require.True(t, g.Seen())
	}
}
