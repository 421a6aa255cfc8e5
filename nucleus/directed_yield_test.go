package nucleus

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/nucleus/reg"
)

// TestAnswersFirst: a guest lets the one go first that it has woken, if that has mostly
// answered, once for each time, and not if it has had clearly more.
func TestAnswersFirst(t *testing.T) {
	resetThreads()
	resetGuests(1)
	const prefer = preferMicros * 1000 // in ticks
	c := &cpus[0]
	a := mustThread(t)
	b := mustThread(t)
	driver := mustThread(t)
	g, other := &Guest{vtime: 5 * prefer}, &Guest{vtime: 5*prefer + prefer/2}
	c.pushGuest(other)
	for i := range sureAnswers {
		require.False(t, c.answersFirst(a, g), "after %d answers", i)
		a.asks(b.id)
		driver.asks(a.id) // is no answer
		b.asks(a.id)
	}
	require.True(t, c.answersFirst(a, g))
	require.False(t, c.answersFirst(a, g), "it has not asked again")

	a.asks(b.id)
	require.True(t, c.answersFirst(a, g))
	a.asks(b.id)
	require.False(t, c.answersFirst(a, g), "the last packet was not answered")
	for range sureAnswers {
		b.asks(a.id)
		a.asks(b.id)
	}
	g.vtime = 4 * prefer
	require.False(t, c.answersFirst(a, g), "the other has had clearly more")
	a.asks(0) // a guest that was never entered
	a.asks(a.id)
	g.vtime = 5 * prefer
	require.False(t, c.answersFirst(a, g))
}

// TestHaltRenewsYield: a guest that is far behind yields again after it has halted for an answer,
// and for no more than preferMicros of virtual runtime from there.
func TestHaltRenewsYield(t *testing.T) {
	resetThreads()
	resetGuests(1)
	const prefer = preferMicros * 1000 // in ticks
	c, a, b := &cpus[0], mustThread(t), mustThread(t)
	g, other := &Guest{vtime: 10 * prefer}, &Guest{vtime: 50 * prefer}
	c.pushGuest(other)
	yields := func() bool {
		b.asks(a.id)
		a.asks(b.id)
		return c.answersFirst(a, g)
	}
	for range sureAnswers + 1 {
		require.False(t, yields())
	}
	b.asks(a.id)
	c.noteHalt(a, g)
	require.False(t, yields(), "it had its answer when it halted")
	c.noteHalt(a, g)
	require.True(t, yields())
	g.vtime -= prefer
	require.True(t, yields())
	g.vtime--
	require.False(t, yields(), "it has given enough")

	g.vtime = 40 * prefer
	require.True(t, yields())
	g.vtime = 38 * prefer
	require.False(t, yields(), "what it has caught up is not given away again")
	runtime.KeepAlive(other)
}

// TestChangePlaces: the receiver runs in the sender's place, unless the scheduler has to choose.
func TestChangePlaces(t *testing.T) {
	const us = 1000 // ticks
	for name, x := range map[string]struct {
		change func(c *CPU, sender, receiver, third *Guest)
		yields bool
	}{
		"the sender has had less": {func(*CPU, *Guest, *Guest, *Guest) {}, true},
		"the sender has had more": {func(_ *CPU, sender, _, _ *Guest) { sender.vtime = 25 }, true},
		"a third guest is first":  {func(_ *CPU, _, _, third *Guest) { third.vtime = 15 }, false},
		"the receiver has a cap":  {func(_ *CPU, _, receiver, _ *Guest) { receiver.CapPercent = 50 }, false},
		"a host thread waits":     {func(c *CPU, _, _, _ *Guest) { c.pushThread(mustThread(t)) }, false},
		"the time slice is used":  {func(c *CPU, _, _, _ *Guest) { c.chosen -= guestSliceMicros * us }, false},
	} {
		t.Run(name, func(t *testing.T) {
			resetThreads()
			resetGuests(1)
			c := &cpus[0]
			a := mustThread(t)
			b := mustThread(t)
			now := reg.ReadTSC()
			sender, receiver, third := &Guest{vtime: 10, thread: a.id}, &Guest{vtime: 20, thread: b.id}, &Guest{vtime: 30}
			c.chosen = now
			a.asks(b.id)
			require.Nil(t, c.changePlaces(a, sender, now), "nobody waits")
			x.change(c, sender, receiver, third)
			c.pushGuest(receiver)
			c.pushGuest(third)
			next := c.changePlaces(a, sender, now)
			require.EqualValues(t, 2, c.guestCount.Load())
			if !x.yields {
				require.Nil(t, next)
				require.Equal(t, guestIdle, sender.state.Load())
				return
			}
			require.Same(t, receiver, next)
			require.Equal(t, guestRunnable, sender.state.Load())
			require.Equal(t, sender.vtime+1, headTime[0].Load())
			require.Same(t, sender, c.popGuest())
			require.Same(t, third, c.popGuest())

			c.armed = 1 // no timer is set
			c.startGuestSlice(receiver, now)
			require.Equal(t, now+yieldMicros*us, c.guestSlice)
			c.stopGuest(receiver, 0)
			c.startGuestSlice(third, now)
			require.Equal(t, now+guestSliceMicros*us, c.guestSlice, "the next turn is a whole one")
		})
	}
}

// TestSendsMore: a guest that was woken waits a moment for what else its waker sends,
// though it has had less.
func TestSendsMore(t *testing.T) {
	resetThreads()
	resetGuests(1)
	c, th, g := &cpus[0], mustThread(t), &Guest{vtime: 1 << 40}
	c.pushGuest(&Guest{})
	require.True(t, c.othersFirst(th, g))
	th.asks(mustThread(t).id)
	th.talk.since = reg.ReadTSC() - 1<<40
	require.True(t, c.othersFirst(th, g), "for a moment only")
	setTSCFrequency(1 << 50) // however slow the test is
	th.talk.since = reg.ReadTSC()
	require.False(t, c.othersFirst(th, g))
	since := th.talk.since
	th.asks(mustThread(t).id)
	require.Equal(t, since, th.talk.since, "the first one counts")
	c.pushThread(mustThread(t))
	require.True(t, c.othersFirst(th, g), "a host thread does not wait")
}
