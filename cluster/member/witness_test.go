package member_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
	"ringo/cluster/witness"
)

// TestWitness: with its vote either of two nodes goes on without the other, also after the
// witness itself was away.
func TestWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		b.join(t, a)
		i, err := a.Invite(t.Context(), state.Member{Name: "w", Witness: true, Addresses: []string{"10.0.0.119"}})
		require.NoError(t, err)
		own, err := r.keys.Node("w")
		require.NoError(t, err)
		folder := t.TempDir()
		none, err := witness.Read(folder)
		require.NoError(t, err)
		require.Nil(t, none)
		require.NoError(t, (&witness.Bootstrap{Cluster: i.Cluster, Name: i.Name, Members: i.Members, Site: "third"}).Save(folder))
		begin := func() (end func()) {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error, 1)
			k, err := witness.Read(folder)
			require.NoError(t, err)
			go func() {
				done <- witness.Run(ctx, witness.Config{
					Keys:   own.ForWitness(),
					Folder: folder, Port: 7443, Listen: r.net.Listen("10.0.0.119:7443"), Packets: r.udp.Listen(&net.UDPAddr{IP: net.IP{10, 0, 0, 119}, Port: 7443}), Dial: r.net.Dial, Log: t.Logf,
				}, k)
			}()
			return func() {
				cancel()
				require.NoError(t, <-done)
			}
		}
		end := begin()
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		time.Sleep(10 * time.Second)
		require.NoError(t, b.View(func(v agent.View) { require.ElementsMatch(t, []string{"a", "b", "w"}, v.Voters) }))
		require.NoError(t, b.View(func(v agent.View) { require.Equal(t, "third", v.Members["w"].Site) }))
		for _, m := range []*machine{a, b} {
			require.Len(t, m.Links(), 2)
			require.Equal(t, "w", m.Links()[1].Peer)
			require.Equal(t, heartbeat.Up, m.Links()[1].State)
		}
		for range 2 {
			lost, other := a, b
			if running(b, "web") {
				lost, other = b, a
			}
			lost.cut()
			time.Sleep(10 * time.Second)
			require.True(t, running(other, "web"))
			lost.boot()
			time.Sleep(10 * time.Second)
			end()
			time.Sleep(time.Minute)
			require.True(t, running(other, "web"), "the witness is not needed while both are there")
			end = begin()
			time.Sleep(10 * time.Second)
		}
		end()
		a.cut()
		b.cut()
	})
}
