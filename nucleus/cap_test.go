package nucleus

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/nucleus/reg"
)

// resting returns a guest that has used up its cap and rests on CPU 0, and a switch
// by which the host wants it.
func resting(t *testing.T) (g *Guest, want *bool) {
	resetThreads()
	resetGuests(1)
	asCPU(t, 0)
	want = new(bool)
	SetGuestWanted(func(*Guest) bool { return *want })
	t.Cleanup(func() { SetGuestWanted(notWanted) })
	g = &Guest{CapPercent: 1, capStart: reg.ReadTSC(), capUsed: 1 << 40, thread: mustThread(t).id}
	th := threadAt(g.thread)
	th.wait, th.guest = waitGuest, g.addr()
	require.True(t, cpus[0].throttle(g))
	require.Equal(t, guestResting, g.state.Load())
	return g, want
}

// TestWantedEndsRest: an interrupt does not let a guest escape its cap, but a
// request of the host has its vCPU run at once.
func TestWantedEndsRest(t *testing.T) {
	g, want := resting(t)
	g.Wake()
	require.Equal(t, guestResting, g.state.Load(), "an interrupt for the guest")

	*want = true
	g.Wake()
	require.Equal(t, guestRunnable, g.state.Load())
	require.Zero(t, cpus[0].timers, "nothing ends the rest once more")
	require.Same(t, g, cpus[0].nextGuest())
	require.False(t, cpus[0].throttle(g), "it runs, to leave")

	*want = false
	require.True(t, cpus[0].throttle(g), "what it had too much still counts")
}

// TestWantedWhileGoingToRest: a request that comes before the guest rests finds no
// rest to end.
func TestWantedWhileGoingToRest(t *testing.T) {
	g, _ := resting(t)
	asked := 0
	SetGuestWanted(func(*Guest) bool {
		asked++
		return asked > 1
	})
	cancelTimer(threadAt(g.thread))
	require.False(t, cpus[0].throttle(g))
	require.Zero(t, cpus[0].timers)
}

// TestSlow: a guest that is slowed down leaves at once, and rests for a moment, cap or
// not.
func TestSlow(t *testing.T) {
	resetThreads()
	resetGuests(1)
	asCPU(t, 0)
	c, g := &cpus[0], &Guest{thread: mustThread(t).id}
	require.False(t, g.limited())
	now := reg.ReadTSC() + 1<<40
	g.Slow(now)
	require.Greater(t, g.turns, uint32(quickTurns), "the quick form of Enter does not let it in")
	require.True(t, g.limited())
	require.Equal(t, now+slowMicros*1000, g.restUntil(now))
	require.True(t, c.throttle(g))
	require.Equal(t, guestResting, g.state.Load())
	require.Zero(t, g.restUntil(now+slowMicros*1000))
	require.False(t, g.limited())
}

// spinFor lets a guest that always wants the CPU run for d, with a tick a nanosecond. It returns
// the part of a CPU that it got, in percent.
func spinFor(g *Guest, now *uint64, d time.Duration) float64 {
	ran := uint64(0)
	for end := *now + uint64(d); *now < end; {
		if until := g.restUntil(*now); until != 0 {
			*now = min(until, end)
			continue
		}
		slice := min(uint64(time.Second), end-*now)
		if g.CapPercent != 0 {
			slice = min(slice, g.capLeft(*now))
		}
		g.use(slice)
		*now, ran = *now+slice, ran+slice
	}
	return 100 * float64(ran) / float64(d)
}

func TestChangedCapStartsWithoutDebt(t *testing.T) {
	setTSCFrequency(1_000_000_000)
	g, now := &Guest{}, uint64(time.Minute)
	for _, percent := range []uint32{50, 1, 80, 0, 80, 0, 10} {
		spinFor(g, &now, time.Hour)
		g.Charge(uint64(time.Second))
		g.SetShare(100, percent, 1)
		require.InEpsilon(t, cmp.Or(percent, 100), spinFor(g, &now, 200*time.Millisecond), 0.01)
	}
	g.Charge(uint64(time.Second))
	g.SetShare(200, 10, 1)
	require.Zero(t, spinFor(g, &now, time.Second), "another weight cancels no debt")
}

func TestPartsOfACapAddUp(t *testing.T) {
	setTSCFrequency(1_000_000_000)
	for _, c := range [][2]uint32{{1, 4}, {1, 64}, {10, 8}, {10, 64}, {65, 64}, {150, 2}} {
		g, now := &Guest{}, uint64(time.Minute)
		g.SetShare(100, c[0], c[1])
		require.InEpsilon(t, c[0], float64(c[1])*spinFor(g, &now, time.Minute), 0.02)
		_, quota := g.capPeriod()
		require.GreaterOrEqual(t, quota, uint64(minQuotaMicros*1000))
	}
}

// The quick form of Enter does not look at the cap.
func TestNoQuickEntryInDebt(t *testing.T) {
	g, want := resting(t)
	*want, g.turns = true, 0
	require.False(t, cpus[0].throttle(g))
	require.Greater(t, g.turns, uint32(quickTurns), "after a request of the host")

	for percent, quick := range map[uint32]bool{0: true, 10: false} {
		g := &Guest{CapPercent: percent}
		g.Charge(1)
		require.Equal(t, quick, g.turns <= quickTurns, "after a charge")
	}
}
