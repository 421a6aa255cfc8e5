package server_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/wait"
)

// protectedPair runs db on node a with its secondary on b.
func protectedPair(t *testing.T, names ...string) *powered {
	p := tolerantCluster(t, v1.Protect{}, names...)
	require.NoError(t, p.tolerate(true))
	p.requirePair("a", "b")
	return p
}

func (p *powered) requirePair(primary, secondary string) {
	p.t.Helper()
	at, err := p.VMs().AwaitSecondary(p.t.Context(), "db")
	require.NoError(p.t, err)
	require.Equal(p.t, []string{primary, secondary, v1.StateRunning}, []string{p.get().Node, at, p.get().State})
}

func (p *powered) drain(node int, d v1.Drain) string {
	p.t.Helper()
	c := p.nodes[node].As("ann")
	return completes(p.t, c)(c.Cluster().Drain(p.t.Context(), d))
}

func TestAFaultTolerantVMStaysProtectedThroughMaintenance(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p, ctx := protectedPair(t, "a", "b", "c"), t.Context()
		var gap atomic.Bool
		go func() {
			for wait.Sleep(ctx, time.Millisecond) {
				if !p.nodes[0].Member().VM("db").Protected() {
					gap.Store(true)
				}
			}
		}()
		require.Contains(t, p.drain(1, v1.Drain{Check: true}), "db: its secondary can move to c")
		p.requirePair("a", "b")
		p.drain(1, v1.Drain{})
		require.Zero(t, p.nodes[1].Member().VM("db").SecondaryOn("b"))
		p.requirePair("a", "c")
		require.NoError(t, p.nodes[1].As("ann").Cluster().Resume(ctx))

		require.Contains(t, p.drain(0, v1.Drain{Check: true}), "db: can migrate to b")
		require.Contains(t, p.drain(0, v1.Drain{}), "db: migrated to b")
		p.requirePair("b", "c")
		require.NoError(t, p.nodes[0].As("ann").Cluster().Resume(ctx))

		// A restart drains without maintenance mode.
		require.NoError(t, p.nodes[2].As("ann").Do(ctx, http.MethodPost, "/v1/node/restart", client.Any, nil, nil))
		time.Sleep(10 * time.Second)
		p.requirePair("b", "a")
		require.False(t, gap.Load())
	})
}

func TestFaultToleranceOnTwoNodesWithAWitness(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p, ctx := protectedPair(t, "a", "b"), t.Context()
		defer p.nodes[0].AddWitness("w")()()
		time.Sleep(10 * time.Second)
		f := p.get().FaultTolerance
		require.Positive(t, min(f.CheckpointRate, f.Traffic, float64(f.Checkpoints)))
		require.Contains(t, p.drain(1, v1.Drain{}), "warning: db is not protected while this node is down")
		p.requirePair("a", "b")
		require.NoError(t, p.nodes[1].As("ann").Cluster().Resume(ctx))

		require.Contains(t, p.drain(0, v1.Drain{}), "db: migrated to b\nwarning: db is not protected")
		time.Sleep(time.Second)
		require.Contains(t, p.problems(), "no other node is up and takes VMs")
		require.NoError(t, p.nodes[0].As("ann").Cluster().Resume(ctx))
		p.requirePair("b", "a")
		require.NotContains(t, p.problems(), "fault-tolerant")

		time.Sleep(30 * time.Second) // until the alerts have a ledger
		p.nodes[1].Fail()
		time.Sleep(time.Minute)
		require.Equal(t, v1.StateRunning, p.get().State)
		var alerts any
		require.NoError(t, p.Do(ctx, http.MethodGet, "/v1/alerts", "", nil, &alerts))
		require.Contains(t, fmt.Sprint(alerts), "db to a without a restart")
		require.Contains(t, fmt.Sprint(alerts), "the fault-tolerant VM db is not protected")
	})
}
