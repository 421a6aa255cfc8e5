package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/nucleus/reg"
)

// configure changes the guests of a race that has not begun.
func (r *race) configure(change func(i int, g *Guest)) {
	for i := range r.run {
		for cpus[i].popGuest() != nil {
		}
	}
	for i := range r.guests {
		g := &r.guests[i]
		change(i, g)
		cpus[g.cpu.Load()].pushGuest(g)
	}
}

// percents runs a race for 2 s, and returns what each guest has had of one CPU.
func (r *race) percents() (all []float64) {
	const steps = 8000
	r.steps(steps)
	for i := range r.guests {
		all = append(all, 100*float64(r.had[&r.guests[i]])/steps)
	}
	return all
}

// The guests with reservations have the least weight, and the others the most.
func TestReservationsAreKept(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int{1, 2, 3, 12}).Draw(t, "CPUs")
		var weights, reserved, pins []uint32
		onCPU := make([]uint32, n+1)
		for left := uint32(80 * n); left > 0 && len(reserved) < 16; {
			percent := min(left, rapid.Uint32Range(1, 95).Draw(t, "percent"))
			pin := rapid.Uint32Range(0, uint32(n)).Draw(t, "pin")
			if onCPU[pin]+percent > 95 {
				pin = 0
			}
			onCPU[pin] += percent
			left -= percent
			weights = append(weights, 1)
			reserved = append(reserved, percent)
			pins = append(pins, pin)
		}
		for range 2 * n {
			weights = append(weights, 10_000)
		}
		r := newRace(n, weights...)
		r.configure(func(i int, g *Guest) {
			if i < len(reserved) {
				g.SetReservation(reserved[i], 1)
				g.SetPin(pins[i])
			}
		})
		for i, got := range r.percents()[:len(reserved)] {
			require.InDelta(t, reserved[i], got, 1.5, "guest %d", i)
		}
	})
}

func TestAGuestGetsTheGreaterOfReservationAndShare(t *testing.T) {
	for _, c := range []struct {
		percent, parts uint32
		want           float64
	}{{10, 1, 25}, {70, 1, 70}, {160, 4, 40}} {
		r := newRace(1, 100, 100, 100, 100)
		r.configure(func(i int, g *Guest) {
			if i == 0 {
				g.SetReservation(c.percent, c.parts)
			}
		})
		got := r.percents()
		require.InDelta(t, c.want, got[0], 1, "%+v", c)
		require.InDelta(t, (100-c.want)/3, got[1], 1, "%+v", c)
	}
}

func TestAReservationSavesAndOwesLittle(t *testing.T) {
	const ms = 1_000_000 // ticks
	resetGuests(1)
	g := &Guest{}
	g.SetReservation(50, 1)
	now := g.reservation.clock + 60_000*ms
	require.Equal(t, now-100*ms, g.clockAt(now, 0), "after a minute's sleep")
	g.use(60_000 * ms)
	require.Equal(t, now+24*ms, g.clockAt(now, 0), "after a minute alone on the CPU")

	g.SetShare(100, 60, 1)
	g.capLeft(now)
	require.Equal(t, now+24*ms, g.clockAt(now, 0), "a cap forgets what was used, and the reservation does not")
}

func TestADueGuestPreemptsAndIsNotPreempted(t *testing.T) {
	const ms = 1_000_000 // ticks
	for _, dueRuns := range []bool{false, true} {
		resetGuests(1)
		c := &cpus[0]
		now := reg.ReadTSC()
		due, other := &Guest{vtime: 100 * ms, clamped: now}, &Guest{clamped: now}
		due.SetReservation(50, 1)
		due.reservation.clock -= 90 * ms
		runs, waits := other, due
		if dueRuns {
			runs, waits = due, other
		}
		c.pushGuest(waits)
		c.guest, c.guestStart = runs.addr(), reg.ReadTSC()
		c.preferWaiting()
		require.Equal(t, !dueRuns, c.guestOver != 0)
		require.False(t, c.othersFirst(&Thread{}, due) && dueRuns, "its quick entries go on")
	}
}
