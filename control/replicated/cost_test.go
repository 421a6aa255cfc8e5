package replicated

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
)

// installed is the capacity of an installed node's node.state.
const installed = 32<<20 - 4096

func nodeNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("node%02d", i))
	}
	return names
}

// backupRecord resembles the record of a VM in a backup job.
func backupRecord(vm int) []byte {
	now := func() int64 { return time.Now().Unix() + mathrand.Int64N(30_000) }
	return fmt.Appendf(nil,
		`{"n":"node%02d","t":"offsite","s":%d,"vm":"app-server-%04d","i":"","l":"app-server-%04[3]d/20270102T%06dZ-%08x","m":%d,"o":"6cbe0ce8","vb":%d,"vo":%d,"vd":%v,"v":%d,"va":%d}`,
		vm%64, now(), vm, mathrand.IntN(240_000), mathrand.Uint32(), now(), now(), mathrand.Uint64(), mathrand.Float32(), now(), now())
}

func TestAChangeCostsItsOwnSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 0, installed, nodeNames(16)...)
		table := c.table("node00")
		for vm := range 500 {
			require.NoError(t, table.SetLater(fmt.Sprint(vm), backupRecord(vm)))
		}
		c.settle(20 * time.Second)
		for _, set := range []struct {
			change      func(string, []byte) error
			othersStore bool
		}{{table.SetLater, true}, {table.Amend, false}} {
			value := backupRecord(0)
			require.NoError(t, set.change("0", value))
			time.Sleep(10 * time.Second)
			synctest.Wait()
			messages := 0
			for node, m := range c {
				messages += len(m.messages)
				got, _ := c.table(node).Get("0")
				require.Equal(t, value, got)
				require.Less(t, m.written, len(value)+64)
				require.Equal(t, set.othersStore || node == "node00", m.written > 0, node)
			}
			require.Equal(t, 15, messages)
			c.settle(0)
		}
	})
}

func TestOnlyTheInvolvedNodesStoreAFleetingValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "asks", "serves", "other")
		for node := range c {
			c.table(node).Fleeting()
		}
		for range 2 {
			_, err := c.table("asks").Set(t.Context(), "request", []byte("v"))
			require.NoError(t, err)
			require.Len(t, c.table("other").All(), 1)
			time.Sleep(time.Second)
			c.table("serves").Delete(t.Context(), "request")
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		require.Zero(t, c["other"].written)
		stored, err := Open(Config{Storage: c["asks"]}, c["asks"].saved)
		require.NoError(t, err)
		require.Empty(t, stored.Table("t").All(), "the node that has stored the value also stores its deletion")
	})
}

func TestAChangeGoesRoundACutLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b", "c")
		c.settle(10 * time.Second)
		c["a"].locked(func() { c["a"].apart = "c" })
		for _, value := range []string{"first", "second"} { // both come before the first patrol
			require.NoError(t, c.table("a").SetLater("x", []byte(value)))
			time.Sleep(exchangeTimeout + 4*retryTime)
			require.Equal(t, value, string(c.table("c").All()["x"]))
		}
	})
}

func TestAChangeSpreadsAlthoughItsWriterHasFailedHalfway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b", "c")
		c.settle(11 * time.Second)
		c["a"].locked(func() { c["a"].apart = "c" })
		require.NoError(t, c.table("a").SetLater("x", []byte("v")))
		time.Sleep(retryTime)
		c.turnOff("a")
		time.Sleep(2 * patrolTime)
		require.Len(t, c.table("c").All(), 1)
	})
}

func TestAmendmentsOutlastRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b", "c")
		amend := func(value string) {
			require.NoError(t, c.table("a").Amend("x", []byte(value)))
			c.settle(10 * time.Second)
		}
		restart := func(nodes ...string) string {
			for node := range c {
				c.turnOff(node)
			}
			for _, node := range nodes {
				c.restart(t, node)
			}
			c.settle(20 * time.Second)
			return string(c.table("b").All()["x"])
		}
		amend("1")
		amend("2")
		require.Equal(t, "1", restart("b", "c"), "all nodes store a name's first value")
		require.True(t, c["b"].tables.Current())
		require.False(t, c["b"].tables.Complete())
		c.settle(startPatience)
		c.restart(t, "b")
		c.settle(10 * time.Second)
		require.True(t, c["b"].tables.Complete(), "c has waited already")

		require.Equal(t, "2", restart("a", "b", "c"))
		require.True(t, c["b"].tables.Complete())

		amend("3")
		c.turnOff("a")
		c.settle(3 * patrolTime)
		require.Equal(t, "3", restart("b", "c"), "the others store the amendments of a lost node")
	})
}

func TestTwoJobsFor10000VMsFitAnInstalledNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 0, installed, "a", "b", "c")
		c.turnOff("c")
		for vm := range 10_000 {
			id := rand.Text()
			for _, job := range []string{"nightly/", "weekly/"} {
				require.NoError(t, c.table("a").SetLater(job+id, backupRecord(vm)))
			}
		}
		c.settle(time.Minute)
		require.Empty(t, c["a"].tables.Problems())
		t.Logf("20,000 records take %d KiB of their limit, and %d KiB on the disk", c["a"].tables.used[records]>>10, len(c["a"].saved)>>10)
		require.Less(t, len(c["a"].saved), installed/8)

		c.restart(t, "c")
		time.Sleep(time.Minute)
		synctest.Wait()
		require.LessOrEqual(t, c["c"].received, 20_000, "it fetches nothing twice")
		stored, err := Open(Config{Storage: c["c"]}, c["c"].saved)
		require.NoError(t, err)
		require.Len(t, stored.Table("t").All(), 20_000)
	})
}

func TestEachLimitWarnsRefusesAndHasARemedy(t *testing.T) {
	for object, set := range map[string]func(Table, string) error{
		"tables records": func(table Table, name string) error { return table.SetLater(name, make([]byte, 3000)) },
		"tables definitions": func(table Table, name string) error {
			_, err := table.Set(t.Context(), name, make([]byte, 3000))
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, "a")
			table, fit, quiet := c.table("a"), 0, 0
			for set(table, fmt.Sprint(fit)) == nil {
				fit++
				if len(c["a"].tables.Problems()) == 0 {
					quiet++
				}
			}
			require.InDelta(t, 0.8, float64(quiet)/float64(fit), 0.03)
			problem := c["a"].tables.Problems()[0]
			require.Equal(t, health.Limit, problem.Kind)
			require.Equal(t, object, problem.Object)
			require.ErrorContains(t, set(table, "more"), "may take")
			require.NoError(t, set(table, "0"), "a value can still be replaced")
			table.DeleteLater("0")
			require.NoError(t, set(table, "more"))
		})
	}
}

func TestADamagedTextIsRefused(t *testing.T) {
	e := &Entry{Table: "t", Name: "x", Value: []byte("value"), Stamp: 1, Node: "a"}
	packed := pack([]*Entry{e}, 0)
	text := appendEntry(packed, e)
	for length := 1; length <= len(text); length++ {
		tables, err := Open(Config{Storage: new(machine)}, text[:length])
		whole := length == len(packed) || length == len(text)
		require.Equal(t, whole, err == nil, "%d bytes", length)
		require.Equal(t, whole, len(tables.Table("t").All()) == 1)
	}
}
