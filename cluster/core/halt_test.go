package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core/state"
)

// TestEntryOfALaterVersionHalts: the node leaves Raft without a panic, ignores its peers, and renews no lease.
func TestEntryOfALaterVersionHalts(t *testing.T) {
	a := newAlone(t)
	a.pass(5 * time.Second)
	require.NoError(t, a.ask(state.Change{Define: &state.VM{Name: "web", Memory: 1 << 30, On: true}}))
	require.NoError(t, a.node.Propose([]byte("\xff{}")))
	a.pass(time.Second)
	require.Nil(t, a.node)

	until := a.last("web").Until
	heartbeat := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(a.id + 1), To: new(a.id), Term: new(a.term + 1)}
	a.Receive(a.now, &Message{From: "b", To: "a", Generation: a.generation, Raft: heartbeat})
	a.pass(10 * time.Second)
	require.Empty(t, a.Leader())
	require.LessOrEqual(t, a.last("web").Until, until)
}
