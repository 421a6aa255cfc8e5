package member_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/member"
)

// TestADamagedLog makes the node join anew.
func TestADamagedLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		b.join(t, a)
		c.join(t, a)
		time.Sleep(5 * time.Second)
		var before uint64
		require.NoError(t, a.View(func(v agent.View) { before = v.Members["b"].ID }))
		b.cut()
		b.damage()
		b.boot()
		time.Sleep(20 * time.Second)
		require.NoError(t, b.View(func(v agent.View) { require.Greater(t, v.Members["b"].ID, before) }))
		var log []string
		for _, e := range b.Node.Log.Since(0) {
			log = append(log, e.Text)
		}
		require.Contains(t, strings.Join(log, "\n"), "the node joins it again")
		for _, m := range []*machine{a, b, c} {
			m.cut()
		}
	})
}

// damage makes the log unreadable, and leaves what is before it.
func (m *machine) damage() {
	t := m.rack.t
	n, err := m.host.NewNode(t, m.config)
	require.NoError(t, err)
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	open, err := p.Use()
	require.NoError(t, err)
	d, err := open.Volume(member.Volume)
	require.NoError(t, err)
	require.NoError(t, member.Scratch(d))
	require.NoError(t, d.Close())
	require.NoError(t, n.Close())
}
