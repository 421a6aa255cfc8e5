package replicated

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
)

// churn sets and deletes new names until one is refused, but at most so many.
func churn(table Table, prefix string, most int) error {
	for i := range most {
		name := fmt.Sprint(prefix, i)
		if err := table.SetLater(name, make([]byte, 200)); err != nil {
			return err
		}
		table.DeleteLater(name)
		time.Sleep(time.Second)
	}
	return nil
}

func TestANodeThatWasOffForAYearBringsNothingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b", "c")
		for _, name := range []string{"deleted", "kept"} {
			_, err := c.table("a").Set(t.Context(), name, []byte("v"))
			require.NoError(t, err)
		}
		c["c"].locked(func() { c["c"].cut = true })
		_, err := c.table("c").Set(t.Context(), "unshared", []byte("v"))
		require.NoError(t, err)
		c.turnOff("c")
		c["c"].locked(func() { c["c"].cut = false })
		c.table("a").Delete(t.Context(), "deleted")
		require.NoError(t, churn(c.table("a"), "vm", 1000)) // more than are remembered while all members answer
		c.settle(2 * patrolTime)
		c.turnOff("a")
		c.turnOff("b")
		time.Sleep(365 * 24 * time.Hour)
		for _, node := range []string{"a", "b", "c"} {
			c.restart(t, node)
			c.settle(3 * patrolTime)
		}
		for node, m := range c {
			require.Equal(t, map[string][]byte{"kept": []byte("v"), "unshared": []byte("v")}, c.table(node).All(), node)
			require.Less(t, len(m.tables.deletions), 500)
		}
	})
}

func TestDeletionsDoNotUseUpTheRoom(t *testing.T) {
	for _, nodes := range [][]string{{"a"}, {"a", "b", "c"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, nodes...)
			require.NoError(t, churn(c.table("a"), "vm", 3000)) // the limit holds 1,800
			c.settle(5*patrolTime + 30*time.Second)
			time.Sleep(5 * patrolTime)
			synctest.Wait()
			for _, m := range c {
				require.Empty(t, m.tables.Problems())
				require.LessOrEqual(t, len(m.messages), 5, "the nodes have forgotten the same deletions")
				require.Zero(t, m.written)
			}
		})
	}
}

func TestDeletionsForAnAbsentMemberHaveALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b")
		table := c.table("a")
		require.NoError(t, table.SetLater("old", []byte("v")))
		c.settle(10 * time.Second)
		c.turnOff("b")
		require.NoError(t, churn(table, "first", 1500))
		require.Contains(t, c["a"].tables.Problems()[0].Text, "start these nodes or remove them from the cluster: b")
		require.Contains(t, advice.Find(churn(table, "second", 1000)), "start these nodes or remove them from the cluster: b")
		require.NoError(t, table.SetLater("old", []byte("w")))
		table.DeleteLater("old")

		c.restart(t, "b")
		c.settle(20 * time.Second)
		require.NoError(t, table.SetLater("new", []byte("v")))
		require.Empty(t, c["a"].tables.Problems())
		c.settle(10 * time.Second)
		require.Equal(t, map[string][]byte{"new": []byte("v")}, c.table("b").All())
	})
}
