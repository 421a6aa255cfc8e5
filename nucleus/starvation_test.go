package nucleus

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/nucleus/reg"
)

// race lets guests that never halt compete for CPUs, in steps of the shortest turn. Its
// clock is the distance of what the scheduler has noted from the real one, which
// hardly moves: a microsecond has a hundred thousand ticks.
type race struct {
	guests  []Guest
	run     []*Guest // by CPU
	left    []int    // steps of its turn
	had     map[*Guest]int
	waited  map[*Guest]int
	longest int
}

const (
	step     = owedMicros * 100_000 // ticks
	perSlice = guestSliceMicros / owedMicros
)

func newRace(nCPU int, weights ...uint32) *race {
	resetGuests(uint32(nCPU))
	setTSCFrequency(100_000_000_000)
	guestsWaiting.Store(0)
	r := &race{
		guests: make([]Guest, len(weights)), run: make([]*Guest, nCPU), left: make([]int, nCPU),
		had: map[*Guest]int{}, waited: map[*Guest]int{},
	}
	for i, w := range weights {
		r.guests[i].Weight = w
		cpus[i%nCPU].pushGuest(&r.guests[i])
	}
	return r
}

// turn ends the turn of the guest that CPU i runs, and begins the next turn.
func (r *race) turn(i int) {
	if g := r.run[i]; g != nil {
		runTime[i].Store(0)
		g.owed = 0
		cpus[i].pushGuest(g)
	}
	g := cpus[i].nextGuest()
	r.run[i], r.left[i] = g, perSlice
	if g != nil {
		runTime[i].Store(g.vtime + 1)
		r.waited[g] = 0
		if g.owed != 0 {
			r.left[i] = 1
		}
	}
}

// steps lets time pass.
func (r *race) steps(n int) {
	for range n {
		for i := range r.run {
			if r.left[i] == 0 || r.run[i] == nil {
				r.turn(i)
			}
		}
		for i, g := range r.run {
			r.left[i]--
			if g != nil {
				g.RunTicks += step
				g.use(step)
				r.had[g]++
			}
		}
		r.pass()
	}
}

// pass moves everything that was noted one step into the past.
func (r *race) pass() {
	back := func(t *atomic.Uint64) {
		if t.Load() != 0 {
			t.Store(t.Load() - min(step, t.Load()-1))
		}
	}
	back(&contest)
	back(&calm)
	for i := range r.run {
		back(&waitSince[i])
		back(&dueAt[i])
	}
	for i := range r.guests {
		g := &r.guests[i]
		back(&g.waits)
		g.clamped -= min(step, g.clamped)
		g.reservation.clock -= min(step, g.reservation.clock)
		if !slices.Contains(r.run, g) {
			r.waited[g]++
			r.longest = max(r.longest, r.waited[g])
		}
	}
}

// TestWaitIsBounded: whatever the weights, and whatever each has had before, nobody
// waits longer than starvation.go says.
func TestWaitIsBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 4).Draw(t, "CPUs")
		weights := rapid.SliceOfN(rapid.SampledFrom([]uint32{1, 10, 100, 1000, 10_000}), n, 20).Draw(t, "weights")
		r := newRace(n, weights...)
		for i := range r.guests {
			r.guests[i].vtime = rapid.Uint64Range(0, 60_000_000_000*100).Draw(t, "had")
		}
		r.steps(3000)
		others := len(weights) - n
		bound := starvationMicros + starvationEachMicros*(others/n+1) + guestSliceMicros + owedMicros*others
		require.LessOrEqual(t, r.longest*owedMicros, bound+owedMicros)
	})
}

// TestSharesDespiteStarvationLimit: turns that a guest gets by the starvation limit are part of its
// share.
func TestSharesDespiteStarvationLimit(t *testing.T) {
	for _, weights := range [][]uint32{{100, 100, 100}, {100, 300}, {100, 1000, 1000}, {100, 10_000}} {
		r := newRace(1, weights...)
		r.steps(4000)
		clear(r.had)
		const steps = 80_000 // 20 s
		r.steps(steps)
		sum := 0
		for _, w := range weights {
			sum += int(w)
		}
		for i, w := range weights {
			want := float64(w) / float64(sum)
			require.InEpsilon(t, want, float64(r.had[&r.guests[i]])/steps, 0.05, "weight %d of %v", w, weights)
		}
	}
}

// TestSharesOnManyCPUs: samples are enough for shares and for the limit, although all guests begin on a few
// CPUs, and the heavy ones on the same.
func TestSharesOnManyCPUs(t *testing.T) {
	const n, steps = 60, 8000 // 2 s
	weights := slices.Concat(slices.Repeat([]uint32{200}, 20), slices.Repeat([]uint32{100}, 110))
	r := newRace(n, weights...)
	for i := range n {
		for cpus[i].popGuest() != nil {
		}
	}
	for i := range r.guests {
		cpus[i/10].pushGuest(&r.guests[i])
	}
	r.steps(steps)
	for i, w := range weights {
		require.InEpsilon(t, n*float64(w)/15_000, float64(r.had[&r.guests[i]])/steps, 0.05, "guest %d", i)
	}
	require.Less(t, r.longest*owedMicros, starvationMicros)
}

// TestWantedGoesFirst: a guest that waits for a CPU does not wait when the host wants
// its vCPU back.
func TestWantedGoesFirst(t *testing.T) {
	resetGuests(2)
	asCPU(t, 0)
	var guests [5]Guest
	for i := range guests {
		guests[i].vtime = uint64(i)
		guests[i].state.Store(guestRunnable)
		cpus[1].pushGuest(&guests[i])
	}
	last := &guests[4]
	last.Wake()
	require.Same(t, &guests[0], cpus[1].nextGuest())
	SetGuestWanted(func(g *Guest) bool { return g == last })
	defer SetGuestWanted(notWanted)
	last.Wake()
	require.Same(t, last, cpus[1].nextGuest())
	require.Same(t, &guests[1], cpus[1].nextGuest())
}

// computing gives each of n CPUs but the first a guest that runs undisturbed, the last
// the one that has had most.
func computing(n uint32) []Guest {
	resetThreads()
	resetGuests(n)
	guestsWaiting.Store(0)
	guests := make([]Guest, n)
	for i := uint32(1); i < n; i++ {
		cpus[i].guest = guests[i].addr()
		runTime[i].Store(uint64(i) + 1)
	}
	return guests
}

// TestWakeUpsDisturbNobody: a guest that halts and wakes up all the time beside another
// on its CPU is no business of the other CPUs.
func TestWakeUpsDisturbNobody(t *testing.T) {
	guests := computing(8)
	sent := asCPU(t, 0)
	beside := &Guest{vtime: 1 << 40}
	for range 1000 {
		cpus[0].guest = beside.addr()
		guestReady(&guests[0])
		require.NotZero(t, cpus[0].guestOver, "it runs at once")
		cpus[0].guest = 0
		cpus[0].pushGuest(beside)
		require.Same(t, &guests[0], cpus[0].nextLeast())
		cpus[0].startGuestSlice(&guests[0], reg.ReadTSC())
		require.Same(t, beside, cpus[0].nextLeast())
		cpus[0].startGuestSlice(beside, reg.ReadTSC())
		vector, dest := sent()
		require.Zero(t, vector, "to CPU %d", dest)
	}
}

// TestShareOut: when a guest has waited for a time slice, one other CPU shares its time
// as well, and another one a time slice later.
func TestShareOut(t *testing.T) {
	guests := computing(4)
	sent := asCPU(t, 0)
	const slice = guestSliceMicros * 1000
	c, now := &cpus[0], reg.ReadTSC()
	c.pushGuest(&guests[0])
	told := func(after uint64) uint32 {
		c.shareOut(now + after)
		vector, dest := sent()
		if vector != vectorResched {
			return 0
		}
		return dest
	}
	require.Zero(t, told(0))
	require.Zero(t, told(slice-1))
	require.EqualValues(t, 3, told(slice), "it has had most")
	cpus[3].guestSlice = 1
	require.Zero(t, told(slice+1))
	require.EqualValues(t, 2, told(2*slice))
	require.Same(t, &guests[0], c.popGuest())
	require.Zero(t, told(3*slice))
	require.Zero(t, c.shareAt)
}

// TestReadyFromHostCPU: where the calling CPU runs no guests, and the guest's CPU is
// busy with a host thread, a third CPU hears of it.
func TestReadyFromHostCPU(t *testing.T) {
	guests := computing(4)
	withSparedCPU(t)
	sent := asCPU(t, 0)
	cpus[0].busy.Store(1)
	cpus[1].busy.Store(1)
	cpus[1].guest = 0
	runTime[1].Store(0)
	guests[0].cpu.Store(1)
	guestReady(&guests[0])
	vector, dest := sent()
	require.EqualValues(t, vectorResched, vector)
	require.EqualValues(t, 3, dest)
	require.Same(t, &guests[0], cpus[1].popGuest())
}

// TestWaitBehindThread: a guest that waits behind a host thread is offered to another
// CPU when the thread has run for a time slice.
func TestWaitBehindThread(t *testing.T) {
	guests := computing(3)
	sent := asCPU(t, 0)
	c := &cpus[0]
	c.pushGuest(&guests[0])
	c.dispatch(mustThread(t))
	require.NotZero(t, c.sliceEnd)
	c.timerDue()
	vector, _ := sent()
	require.Zero(t, vector)
	c.sliceEnd = 1
	c.timerDue()
	vector, dest := sent()
	require.EqualValues(t, vectorResched, vector)
	require.EqualValues(t, 2, dest)
	require.Same(t, &guests[0], c.popGuest())
}
