package rolling

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
)

// hanging is a node that is updated as it should be, until it stops answering at one of its calls.
type hanging struct {
	left      int // calls that it answers
	restarted bool
}

func (n *hanging) call(ctx context.Context) error {
	n.left--
	if n.left < 0 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (n *hanging) Status(ctx context.Context) (v1.Node, error) {
	if n.restarted {
		return v1.Node{Version: "2", Slot: "b"}, n.call(ctx)
	}
	return v1.Node{Version: "1", Slot: "a"}, n.call(ctx)
}

func (n *hanging) Cluster(ctx context.Context) (v1.Cluster, error) {
	return v1.Cluster{Members: []v1.Member{{Name: "b"}}}, n.call(ctx)
}

func (n *hanging) Install(ctx context.Context, _ []byte) error { return n.call(ctx) }

func (n *hanging) Restart(ctx context.Context, _ string) error {
	n.restarted = true
	return n.call(ctx)
}

func TestUpdateEndsWhereverANodeHangs(t *testing.T) {
	const calls = 6
	for answered := range calls + 1 {
		synctest.Test(t, func(t *testing.T) {
			p, began := &Plan{report: func(string) {}}, time.Now()
			err := p.Update(t.Context(), "b", &hanging{left: answered}, nil)
			if answered == calls {
				require.NoError(t, err)
				return
			}
			require.Regexp(t, "^node b.*(not answered within|not come back)", err, "call %d", answered+1)
			require.Less(t, time.Since(began), 30*time.Minute)
		})
	}
}

// syncingNode has a fault-tolerant VM that is protected from a time on.
type syncingNode struct {
	Node
	until time.Time
}

func (n syncingNode) Cluster(context.Context) (v1.Cluster, error) {
	f := &v1.FaultTolerance{State: v1.FTProtected}
	if time.Now().Before(n.until) {
		f.State = v1.FTSyncing
	}
	return v1.Cluster{Members: []v1.Member{{Name: "a"}}, VMs: []v1.ClusterVM{{Name: "db", FaultTolerance: f}}}, nil
}

func TestUpdateWaitsForASecondary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, n := &Plan{report: func(string) {}}, syncingNode{until: time.Now().Add(RestartTimeout + 10*time.Minute)}
		require.ErrorContains(t, p.awaitRejoin(t.Context(), n), "db is not protected again")
		require.NoError(t, p.awaitRejoin(t.Context(), n))
		require.False(t, time.Now().Before(n.until))
	})
}

// slowNode answers while its guests shut down.
type slowNode struct {
	hanging
	until time.Time
}

func (n *slowNode) Status(ctx context.Context) (v1.Node, error) {
	if n.restarted && time.Now().Before(n.until) {
		return v1.Node{Version: "1", Slot: "a", Health: v1.Health{Cluster: []string{GoingDown}}}, nil
	}
	return n.hanging.Status(ctx)
}

func TestUpdateWaitsForANodeWhoseGuestsShutDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Plan{report: func(string) {}}
		require.NoError(t, p.Update(t.Context(), "b", &slowNode{hanging{left: 100}, time.Now().Add(30 * time.Minute)}, nil))
	})
}

// refusing is a node that has started the new image, and refuses every request after its first answer.
type refusing struct {
	Node
	answered bool
}

func (n *refusing) Status(context.Context) (v1.Node, error) {
	if n.answered {
		return v1.Node{}, &v1.Error{Status: 403, Found: "refused"}
	}
	n.answered = true
	return v1.Node{Version: "2", Slot: "b"}, nil
}

// A node that passes on a refusal keeps only the subject in front of it.
func TestRefusalAfterTheTrialSaysThatTheNewImageHasStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Plan{report: func(string) {}}
		err := p.Verify(t.Context(), "b", &refusing{}, &v1.Node{Version: "1", Slot: "a"})
		require.Equal(t, "node b: it has started the new image, and no longer answers", errcode.SubjectOf(err))
	})
}
