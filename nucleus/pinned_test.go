package nucleus

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func pinnedTo(cpu uint32) *Guest {
	g := &Guest{}
	g.SetPin(cpu + 1)
	return g
}

func TestAPinnedGuestRunsOnlyOnItsCPU(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(2, 4).Draw(t, "CPUs")
		weights := rapid.SliceOfN(rapid.SampledFrom([]uint32{1, 100, 10_000}), 2, 10).Draw(t, "weights")
		r := newRace(n, weights...)
		movable := 0
		r.configure(func(_ int, g *Guest) {
			g.SetPin(rapid.Uint32Range(0, uint32(n)).Draw(t, "pin"))
			g.SetReservation(rapid.SampledFrom([]uint32{0, 0, 5}).Draw(t, "reservation"), 1)
			if g.pin == 0 {
				movable++
			}
		})
		for range 1500 {
			r.steps(1)
			for cpu, g := range r.run {
				if g != nil && g.isPinnedElsewhere(&cpus[cpu]) {
					t.Fatalf("CPU %d runs a guest that is pinned to CPU %d", cpu, g.pin-1)
				}
			}
		}
		require.Len(t, r.had, len(weights), "all have run")
		if movable >= n {
			require.NotContains(t, r.run, (*Guest)(nil), "a pinned guest hides none that an idle CPU could take")
		}
	})
}

func TestOtherCPUsHaltWhileAPinnedGuestWaits(t *testing.T) {
	computing(3)
	sent := asCPU(t, 0)
	setIdle(2)
	g := pinnedTo(1)
	guestReady(g)
	_, dest := sent()
	require.EqualValues(t, 1, dest, "not the idle CPU")
	require.Nil(t, cpus[2].nextGuest())
	require.True(t, cpus[2].offerIdle())
	require.Same(t, g, cpus[1].nextGuest())
	require.Zero(t, guestsWaiting.Load())
}

func TestAPinnedGuestIsNotEnteredElsewhere(t *testing.T) {
	computing(2)
	asCPU(t, 0)
	thread, g := mustThread(t), pinnedTo(1)
	require.Nil(t, cpus[0].runsAtOnce(thread, g))
	require.Same(t, g, cpus[1].runsAtOnce(thread, g))
	next, same := quickEnter(thread, &cpus[0], g.addr())
	require.False(t, same)
	require.EqualValues(t, errno(syscall.EAGAIN), next.Regs.RAX)
}

func TestAGuestMakesWayForAPinnedOne(t *testing.T) {
	guests := computing(3)
	asCPU(t, 1)
	c, g := &cpus[1], pinnedTo(1)
	g.vtime = 1 << 50
	cpus[2].guest = 0
	runTime[2].Store(0)
	runTime[1].Store(0)
	setIdle(2)
	c.guestStart = contest.Load()
	guestReady(g)
	require.NotZero(t, c.guestOver)
	c.requeueGuest(&guests[1], 0)
	require.Same(t, &guests[1], cpus[2].popGuest())
	require.Same(t, g, c.popGuest())
}

func TestAHostThreadMakesWayForAPinnedGuest(t *testing.T) {
	for _, idle := range []bool{false, true} {
		computing(2)
		asCPU(t, 0)
		c, thread, g := &cpus[0], mustThread(t), pinnedTo(0)
		ran := false
		SetGuestRun(func(*Guest, *VendorWords) Verdict {
			ran = true
			return VerdictExit
		})
		t.Cleanup(func() { SetGuestRun(nil) })
		g.thread = mustThread(t).id
		c.dispatch(thread)
		if idle {
			setIdle(1)
		}
		guestReady(g)
		if !idle {
			require.Same(t, thread, c.leave(thread), "it finishes its time slice")
			require.NotZero(t, c.sliceEnd)
			c.sliceEnd = 1
			c.timerDue()
		}
		require.Same(t, threadAt(g.thread), c.leave(thread))
		require.True(t, ran)
		require.Same(t, thread, cpus[1].popThread())
	}
}
