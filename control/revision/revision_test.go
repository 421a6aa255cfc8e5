package revision_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/revision"
)

type row struct {
	name  string
	value int
}

func newTracker() *revision.Tracker[row] {
	return revision.New(func(r *row) string { return r.name }, func(a, b *row) bool { return *a == *b })
}

// follower is a client that polls.
type follower struct {
	revision string
	rows     map[string]int
}

// poll returns how many rows were sent.
func (f *follower) poll(t *revision.Tracker[row], truth map[string]int) (sent int) {
	var list []row
	for name, value := range truth {
		list = append(list, row{name, value})
	}
	c := t.Compare(list, f.revision)
	if !c.Known {
		f.rows = map[string]int{}
	}
	for _, name := range c.Gone {
		delete(f.rows, name)
	}
	for i, r := range list {
		if c.Changed[i] {
			f.rows[r.name] = r.value
			sent++
		}
	}
	f.revision = c.Revision
	return sent
}

func TestClientsThatPollAtTheirOwnPaceHaveTheList(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	tracker, truth := newTracker(), map[string]int{}
	var clients [4]follower
	for range 2000 {
		name := fmt.Sprint(r.IntN(8))
		if r.IntN(3) == 0 {
			delete(truth, name)
		} else {
			truth[name] = r.IntN(3)
		}
		if r.IntN(200) == 0 {
			tracker = newTracker() // the node restarts
		}
		c := &clients[min(r.IntN(8), 3)]
		c.poll(tracker, truth)
		require.Equal(t, truth, c.rows)
		require.Zero(t, c.poll(tracker, truth))
	}
}

func TestAClientThatHasMissedTooManyRemovalsGetsEverything(t *testing.T) {
	tracker, truth := newTracker(), map[string]int{}
	for i := range 2000 {
		truth[fmt.Sprint(i)] = i
	}
	var late, other follower
	late.poll(tracker, truth)
	maps.DeleteFunc(truth, func(_ string, i int) bool { return i >= 10 })
	other.poll(tracker, truth)
	require.Equal(t, 10, late.poll(tracker, truth))
	require.Equal(t, truth, late.rows)
}

func TestAClientLearnsThatOneOfTwoEntriesWithAKeyIsGone(t *testing.T) {
	tracker := newTracker()
	both := tracker.Compare([]row{{"db", 1}, {"db", 2}}, "")
	one := tracker.Compare([]row{{"db", 2}}, both.Revision)
	require.Equal(t, []bool{true}, one.Changed, "else the client keeps both rows")
}
