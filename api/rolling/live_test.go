package rolling

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
)

// liveNode restarts in either way.
type liveNode struct {
	hanging
	check  func() (v1.LiveCheck, error)
	start  v1.LiveStart
	failed *v1.Error // of the live restart's task
	live   bool
}

func (n *liveNode) Status(ctx context.Context) (v1.Node, error) {
	status, err := n.hanging.Status(ctx)
	if n.live && n.restarted {
		status.LiveStart = &n.start
	}
	return status, err
}

func (n *liveNode) CheckLive(context.Context) (v1.LiveCheck, error) {
	if n.check == nil {
		return v1.LiveCheck{}, nil
	}
	return n.check()
}

func (n *liveNode) RestartLive(context.Context, string) (v1.Task, error) {
	n.live, n.restarted = true, n.failed == nil
	return v1.Task{}, nil
}

func (n *liveNode) Task(context.Context, string) (v1.Task, error) {
	return v1.Task{Error: n.failed}, nil
}

func obstacleFor(d time.Duration, kind string) func() (v1.LiveCheck, error) {
	end := time.Now().Add(d)
	return func() (v1.LiveCheck, error) {
		if time.Now().After(end) {
			return v1.LiveCheck{}, nil
		}
		return v1.LiveCheck{Obstacles: []v1.LiveObstacle{{Kind: kind, Text: "it is so"}}}, nil
	}
}

func TestALiveUpdateDrainsOnlyANodeThatCannotRestartLive(t *testing.T) {
	const (
		live, drained = "b: restarts live", "b: is drained and restarts"
		waits, cannot = "b: waits, since it is so", "b: cannot restart live: it is so"
	)
	synctest.Test(t, func(t *testing.T) {
		steps := func(check func() (v1.LiveCheck, error)) (all []string) {
			p := &Plan{Live: true, report: func(step string) { all = append(all, step) }}
			n := &liveNode{left: 100, check: check}
			require.NoError(t, p.Update(t.Context(), "b", n, nil))
			require.Equal(t, all[len(all)-2] == live, n.live)
			return all[:len(all)-1]
		}
		require.Equal(t, []string{live}, steps(nil))
		require.Equal(t, []string{waits, live}, steps(obstacleFor(time.Minute, v1.ObstacleBusy)))
		require.Equal(t, []string{waits, cannot, drained}, steps(obstacleFor(time.Hour, v1.ObstacleBusy)))
		require.Equal(t, []string{cannot, drained}, steps(obstacleFor(time.Minute, "passthrough")))
		old := func() (v1.LiveCheck, error) { return v1.LiveCheck{}, &v1.Error{Code: errcode.NoRoute} }
		require.Equal(t, []string{"b: cannot restart live: its release is older than 0.5", drained}, steps(old))
	})
}

func TestALiveUpdateStopsUnlessAllVMsContinue(t *testing.T) {
	for want, n := range map[string]*liveNode{
		"not all its VMs continue: VM web": {start: v1.LiveStart{Lost: []string{"VM web"}}},
		"2 of its VMs still wait":          {start: v1.LiveStart{Waiting: 2}},
		"cannot be flushed":                {failed: &v1.Error{Found: "its disks cannot be flushed"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			n.left = 10_000
			p := &Plan{Live: true, report: func(string) {}}
			require.ErrorContains(t, p.Update(t.Context(), "b", n, nil), want)
		})
	}
}

func TestALiveUpdateReportsThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last string
		p := &Plan{Live: true, report: func(step string) { last = step }}
		n := &liveNode{left: 100, start: v1.LiveStart{Kept: 2, Pause: 0.06}}
		require.NoError(t, p.Update(t.Context(), "b", n, nil))
		require.Equal(t, "b: runs the new image; 2 VMs kept, with a pause of 60 ms", last)
	})
}

// loggedOut has forgotten the caller's session.
type loggedOut struct{ liveNode }

func (*loggedOut) Status(context.Context) (v1.Node, error) {
	return v1.Node{}, &v1.Error{Status: http.StatusUnauthorized}
}

func TestAnEndedLoginEndsTheWaitForALiveStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := AwaitLiveStart(t.Context(), &loggedOut{}, "1", "task")
		require.ErrorContains(t, err, "logins end")
		require.Less(t, time.Since(began), time.Second)
	})
}
