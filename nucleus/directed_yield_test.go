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
	c, a, b, driver := &cpus[0], mustThread(t), mustThread(t), mustThread(t)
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

// TestLetsFirst: such a guest waits behind one that has had a little more, and before
// all others that have had more.
func TestLetsFirst(t *testing.T) {
	const prefer = preferMicros * 1000 // in ticks
	for name, c := range map[string]struct {
		waiting []uint64 // what those have had, less what the guest had
		before  int      // how many of them come before it
	}{
		"alone":           {nil, 0},
		"a little more":   {[]uint64{prefer / 2, prefer / 2}, 1},
		"clearly more":    {[]uint64{2 * prefer}, 0},
		"others had less": {[]uint64{0, 0, 1}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			resetGuests(1)
			g := &Guest{vtime: 5 * prefer, second: 1}
			others := make([]Guest, len(c.waiting))
			for i, more := range c.waiting {
				others[i].vtime = g.vtime + more
				cpus[0].pushGuest(&others[i])
			}
			cpus[0].pushGuest(g)
			for range c.before {
				require.NotSame(t, g, cpus[0].popGuest())
			}
			require.Same(t, g, cpus[0].popGuest())
			require.Zero(t, g.second, "once")
			runtime.KeepAlive(others)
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
