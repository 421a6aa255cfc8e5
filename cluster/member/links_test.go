package member_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/member"
)

// said counts the entries of a node's log with a text.
func (m *machine) said(text string) (n int) {
	for _, e := range m.Node.Log.Since(0) {
		if strings.Contains(e.Text, text) {
			n += 1 + e.Repeats
		}
	}
	return n
}

// TestLinks: all members measure their links, and tell once of each that is lost or returns.
// One of the last version takes part without.
func TestLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		all := []*machine{a, b, c}
		require.Nil(t, a.Links())
		c.old = true
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		b.join(t, a)
		c.join(t, b)
		time.Sleep(10 * time.Second)
		links := func(m *machine) (all string) {
			for _, l := range m.Links() {
				all += fmt.Sprintf("%s %s %v, ", l.Peer, l.Address, l.State)
				require.Equal(t, l.State == heartbeat.Up, l.RoundTrip > 0 || l.Since.After(time.Now().Add(-time.Second)))
			}
			return all
		}
		require.Equal(t, "b 10.0.0.98 up, c 10.0.0.99 not measured, ", links(a))
		require.Equal(t, "a 10.0.0.97 up, c 10.0.0.99 not measured, ", links(b))
		require.Empty(t, links(c))

		c.cut()
		c.old = false
		c.boot()
		time.Sleep(10 * time.Second)
		require.Equal(t, "b 10.0.0.98 up, c 10.0.0.99 up, ", links(a))
		require.Equal(t, "a 10.0.0.97 up, b 10.0.0.98 up, ", links(c))
		for _, m := range all {
			require.Zero(t, m.said("the link to"), "%s", m.name)
		}

		r.udp.Cut("10.0.0.99:7443", true)
		time.Sleep(time.Minute)
		require.Equal(t, "b 10.0.0.98 up, c 10.0.0.99 lost, ", links(a))
		r.udp.Cut("10.0.0.99:7443", false)
		time.Sleep(time.Minute)
		require.Equal(t, "a 10.0.0.97 up, b 10.0.0.98 up, ", links(c))
		for _, m := range all[:2] {
			require.Equal(t, 1, m.said("the link to c at 10.0.0.99 is lost"))
			require.Equal(t, 1, m.said("the link to c at 10.0.0.99 is there again"))
			require.Equal(t, 2, m.said("the link to"))
		}
		require.Equal(t, 4, c.said("the link to"))

		require.NoError(t, c.Leave(t.Context(), false))
		time.Sleep(5 * time.Second)
		require.Equal(t, "b 10.0.0.98 up, ", links(a))
		require.Equal(t, 2, a.said("the link to"))
		for _, m := range all {
			m.cut()
		}
		require.Equal(t, []member.Link(nil), a.Links())
	})
}
