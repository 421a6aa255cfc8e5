package replicated

import (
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

	"github.com/stretchr/testify/require"
)

// machine is a node with its disk.
type machine struct {
	mu            sync.Mutex
	handed, saved []byte
	tables        *Tables // nil while it is off
	cut           bool
	stop          func()
}

func (m *machine) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *machine) SetTables(text []byte) { m.locked(func() { m.handed = text }) }
func (m *machine) Flush() error {
	m.locked(func() { m.saved = m.handed })
	return nil
}
func (m *machine) Capacity() uint64 { return 1 << 20 }

type cluster map[string]*machine

func newCluster(t *testing.T, names ...string) cluster {
	c := cluster{}
	for _, name := range names {
		c[name] = new(machine)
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

func (c cluster) restart(t *testing.T, name string) {
	m := c[name]
	if m.stop != nil {
		m.stop()
	}
	tables, err := Open(Config{
		Node: name, Storage: m,
		Members: func() (others []string) {
			for other := range c {
				others = append(others, other)
			}
			return slices.DeleteFunc(others, func(o string) bool { return o == name })
		},
		Send: func(ctx context.Context, to string, x Exchange) (answer Exchange, err error) {
			far := c.reach(to)
			if far == nil || c.reach(name) == nil {
				<-ctx.Done()
				return answer, ctx.Err()
			}
			text, _ := json.Marshal(x)
			x = Exchange{}
			err = json.Unmarshal(text, &x)
			text, _ = json.Marshal(far.Receive(x))
			return answer, errors.Join(err, json.Unmarshal(text, &answer))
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
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			r, names := rand.New(rand.NewPCG(seed, 0)), []string{"a", "b", "c"}
			c, want := newCluster(t, names...), map[string][]byte{}
			for step := range 60 {
				time.Sleep(time.Duration(1+r.IntN(3000)) * time.Millisecond)
				synctest.Wait()
				node, name := names[r.IntN(3)], fmt.Sprint(r.IntN(4))
				switch r.IntN(5) {
				case 0:
					c.restart(t, node)
				case 1:
					c[node].locked(func() { c[node].cut = !c[node].cut })
				case 2:
					delete(want, name)
					c.table(node).Delete(t.Context(), name)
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
		time.Sleep(time.Minute)
		warnings, err := c.table("b").Set(t.Context(), "x", []byte("new"))
		require.NoError(t, err)
		require.Empty(t, warnings)
		require.Equal(t, map[string][]byte{"x": []byte("new")}, c.table("a").All())
	})
}

func TestLimitsAndWarnings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		synctest.Wait()
		c["b"].locked(func() { c["b"].cut = true })
		warnings, err := c.table("a").Set(t.Context(), "x", make([]byte, 90<<10))
		require.NoError(t, err)
		require.Len(t, warnings, 1)
		require.Contains(t, warnings[0], "node b gets the change as soon as it answers")
		require.ErrorContains(t, c.table("a").SetLater("y", make([]byte, 10<<10)), "may take 128 KiB")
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
	synctest.Test(t, func(t *testing.T) {
		records := newCluster(t, "a").table("a")
		for i := 0; records.SetLater(fmt.Sprint(i), make([]byte, 400)) == nil; i++ {
		}
		_, err := records.Set(t.Context(), "secret", make([]byte, 16<<10))
		require.NoError(t, err)
	})
}
