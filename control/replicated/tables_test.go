package replicated

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/internal/limits"
	"ringo/internal/release"
)

// machine is a node with its disk.
type machine struct {
	mu            sync.Mutex
	handed, saved []byte
	tables        *Tables // nil while it is off
	cut           bool
	apart         string        // a node to which it has no link
	level         release.Level // 0 is the newest
	capacity      uint64        // 0 is 1 MiB
	stop          func()

	written  int        // the bytes of its texts that did not extend the previous one
	messages []Exchange // that it has sent
	received int        // entries
}

func (m *machine) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *machine) SetTables(text []byte) {
	m.locked(func() {
		m.written += len(bytes.TrimPrefix(text, m.handed))
		m.handed = text
	})
}

func (m *machine) Flush() error {
	m.locked(func() { m.saved = m.handed })
	return nil
}

func (m *machine) Capacity() uint64 { return cmp.Or(m.capacity, 1<<20) }

func (m *machine) Level() (level release.Level) {
	m.locked(func() { level = cmp.Or(m.level, release.Newest) })
	return level
}

type cluster map[string]*machine

func newCluster(t *testing.T, names ...string) cluster { return newClusterOf(t, 0, 0, names...) }

func newClusterOf(t *testing.T, level release.Level, capacity uint64, names ...string) cluster {
	c := cluster{}
	for _, name := range names {
		c[name] = &machine{level: level, capacity: capacity}
	}
	for _, name := range names {
		c.restart(t, name)
	}
	return c
}

func (c cluster) reach(name string) (t *Tables) {
	c[name].locked(func() {
		if !c[name].cut {
			t = c[name].tables
		}
	})
	return t
}

func (c cluster) apart(from, to string) (yes bool) {
	c[from].locked(func() { yes = c[from].apart == to })
	return yes
}

// turnOff stops a node. restart turns it on again.
func (c cluster) turnOff(name string) {
	c[name].stop()
	c[name].locked(func() { c[name].tables = nil })
}

// settle lets time pass, and then resets what the machines have counted.
func (c cluster) settle(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
	for _, m := range c {
		m.locked(func() { m.written, m.messages, m.received = 0, nil, 0 })
	}
}

func (c cluster) restart(t *testing.T, name string) {
	m := c[name]
	if m.stop != nil {
		m.stop()
	}
	tables, err := Open(Config{
		Node: name, Storage: m, Level: m.Level,
		Members: func() (others []string) {
			for other := range c {
				others = append(others, other)
			}
			return slices.DeleteFunc(others, func(o string) bool { return o == name })
		},
		Send: func(ctx context.Context, to string, x Exchange) (answer Exchange, err error) {
			far := c.reach(to)
			if far == nil || c.reach(name) == nil || c.apart(name, to) || c.apart(to, name) {
				<-ctx.Done()
				return answer, ctx.Err()
			}
			m.locked(func() { m.messages = append(m.messages, x) })
			defer m.locked(func() { m.received += len(answer.Entries) })
			text, _ := json.Marshal(x)
			assert.Less(t, len(text), limits.DirectoryBytes/2)
			x = Exchange{}
			err = json.Unmarshal(text, &x)
			text, _ = json.Marshal(far.Receive(x))
			err = errors.Join(err, json.Unmarshal(text, &answer))
			return answer, err
		},
	}, m.saved)
	require.NoError(t, err)
	m.locked(func() { m.tables = tables })
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { tables.Run(ctx) })
	m.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(m.stop)
}

func (c cluster) table(name string) Table { return c[name].tables.Table("t") }

func TestAllNodesEndWithTheLastChanges(t *testing.T) {
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			r, names := rand.New(rand.NewPCG(seed, 0)), []string{"a", "b", "c"}
			c, want := newClusterOf(t, []release.Level{release.Level04, release.Level05}[seed%2], 0, names...), map[string][]byte{}
			for step := range 60 {
				time.Sleep(time.Duration(1+r.IntN(3000)) * time.Millisecond)
				synctest.Wait()
				node, name := names[r.IntN(3)], fmt.Sprint(r.IntN(4))
				switch r.IntN(6) {
				case 0:
					c.restart(t, node)
				case 1:
					c[node].locked(func() { c[node].cut = !c[node].cut })
				case 2:
					delete(want, name)
					c.table(node).Delete(t.Context(), name)
				case 3:
					want[name] = []byte(fmt.Sprint(step))
					require.NoError(t, c.table(node).Amend(name, want[name]))
					time.Sleep(retryTime + time.Millisecond) // until it is stored
				default:
					want[name] = []byte(fmt.Sprint(step))
					_, err := c.table(node).Set(t.Context(), name, want[name])
					require.NoError(t, err)
				}
			}
			for _, m := range c {
				m.locked(func() { m.cut = false })
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			c["a"].saved = nil // a node without node.state
			c.restart(t, "a")
			time.Sleep(time.Minute)
			for _, node := range names {
				require.Equal(t, want, c.table(node).All(), "seed %d, node %s", seed, node)
			}
		})
	}
}

func TestAChangeReplacesOneFromAClockThatIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		c["a"].tables.Receive(Exchange{Entries: []Entry{{Table: "t", Name: "x", Value: []byte("old"), Stamp: time.Now().Add(time.Hour).UnixMilli(), Node: "z"}}})
		time.Sleep(2 * patrolTime)
		warnings, err := c.table("b").Set(t.Context(), "x", []byte("new"))
		require.NoError(t, err)
		require.Empty(t, warnings)
		require.Equal(t, map[string][]byte{"x": []byte("new")}, c.table("a").All())
	})
}

func TestLimitsAndWarningsOfClassicTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, release.Level04, 0, "a", "b")
		synctest.Wait()
		c["b"].locked(func() { c["b"].cut = true })
		warnings, err := c.table("a").Set(t.Context(), "x", make([]byte, 90<<10))
		require.NoError(t, err)
		require.Len(t, warnings, 1)
		require.Contains(t, warnings[0], "node b gets the change as soon as it answers")
		require.ErrorContains(t, c.table("a").SetLater("y", make([]byte, 10<<10)), "may take 128 KiB")
		require.Len(t, c["a"].tables.Problems(), 1)
		c.table("a").DeleteLater("x")
		require.NoError(t, c.table("a").SetLater("y", make([]byte, 10<<10)))

		c.restart(t, "b")
		require.False(t, c["b"].tables.Current())
		c["b"].locked(func() { c["b"].cut = false })
		time.Sleep(time.Minute)
		require.True(t, c["b"].tables.Current())
	})
}

func TestRecordsLeaveRoomForSecrets(t *testing.T) {
	for _, level := range []release.Level{release.Level04, release.Level05} {
		synctest.Test(t, func(t *testing.T) {
			records := newClusterOf(t, level, 0, "a").table("a")
			for i := 0; records.SetLater(fmt.Sprint(i), make([]byte, 400)) == nil; i++ {
			}
			_, err := records.Set(t.Context(), "secret", make([]byte, 16<<10))
			require.NoError(t, err)
		})
	}
}

func TestTablesFollowTheLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, release.Level04, 0, "a", "b")
		want := map[string][]byte{}
		for step, level := range []release.Level{release.Level04, release.Level05, release.Level04} {
			for _, m := range c {
				m.locked(func() { m.level = level })
			}
			c.settle(3 * retryTime)
			name := fmt.Sprint(step)
			want[name] = []byte("second")
			require.NoError(t, c.table("a").SetLater(name, []byte("first")))
			require.NoError(t, c.table("a").Amend(name, want[name]))
			time.Sleep(3 * patrolTime)
			synctest.Wait()
			for node, m := range c {
				require.Equal(t, want, c.table(node).All())
				require.Equal(t, level == release.Level04, json.Valid(m.saved), "step %d", step)
			}
			if step == 0 {
				require.NotRegexp(t, "record|amends", string(c["b"].saved))
				for _, x := range c["a"].messages {
					require.Equal(t, Exchange{Entries: x.Entries, WantAll: x.WantAll}, x, "release 0.4 knows no other field")
				}
			}
		}
	})
}
