package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// threeNodes plays the API of a cluster. after changes how a node looks once it has restarted.
type threeNodes struct {
	restarted map[string]time.Time
	after     func(m *v1.Member, since time.Duration)
}

func (n *threeNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	name, path := "a", strings.TrimPrefix(r.URL.Path, "/v1/")
	if rest, ok := strings.CutPrefix(path, "nodes/"); ok {
		name, path, _ = strings.Cut(rest, "/")
	}
	_, updated := n.restarted[name]
	var answer any
	switch path {
	case "node/restart":
		n.restarted[name] = time.Now()
	case "node":
		answer = v1.Node{Version: fmt.Sprint(updated), Slot: fmt.Sprint(updated)}
	case "cluster":
		c := v1.Cluster{Self: "a"}
		for _, name := range []string{"a", "b", "c"} {
			m := v1.Member{Name: name, Votes: true}
			if at, ok := n.restarted[name]; ok {
				n.after(&m, time.Since(at))
			}
			if !updated {
				m.Health.Cluster = nil // the first release drops this field of the others' answers
			}
			c.Members = append(c.Members, m)
		}
		answer = c
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

// TestUpdateClusterWaitsForEachNode: an image that serves the API and does not rejoin the
// cluster gets to no second node.
func TestUpdateClusterWaitsForEachNode(t *testing.T) {
	for want, after := range map[string]func(*v1.Member, time.Duration){
		"":                               func(m *v1.Member, since time.Duration) { m.Votes = since > 2*time.Minute },
		"2 nodes vote, and 3 did before": func(m *v1.Member, _ time.Duration) { m.Votes = false },
		"node b: no lease":               func(m *v1.Member, _ time.Duration) { m.Health.Cluster = []string{"no lease"} },
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := &threeNodes{restarted: map[string]time.Time{}, after: after}
			c := &Client{host: "a", http: &http.Client{Transport: nodes}}
			err := c.UpdateCluster(t.Context(), []byte("image"), t.Logf)
			if want != "" {
				require.ErrorContains(t, err, want)
				require.Len(t, nodes.restarted, 1)
				return
			}
			require.NoError(t, err)
			require.Len(t, nodes.restarted, 3)
			require.Greater(t, nodes.restarted["c"].Sub(nodes.restarted["b"]), 2*time.Minute)
		})
	}
}

// TestUpdateClusterWaitsForResyncs: for any time, as long as they make progress.
func TestUpdateClusterWaitsForResyncs(t *testing.T) {
	for _, stalls := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			nodes := &threeNodes{restarted: map[string]time.Time{}, after: func(m *v1.Member, since time.Duration) {
				if stalls {
					since = min(since, 5*time.Minute)
				}
				if left := 20*time.Minute - since; left > 0 {
					m.Health.Resync = &v1.Resync{Copies: 1, Left: uint64(left / time.Minute)}
				}
			}}
			err := (&Client{host: "a", http: &http.Client{Transport: nodes}}).UpdateCluster(t.Context(), []byte("image"), t.Logf)
			if stalls {
				require.ErrorContains(t, err, "node b: 1 copies of volumes on its disks are not current")
				require.Len(t, nodes.restarted, 1)
				return
			}
			require.NoError(t, err)
			require.GreaterOrEqual(t, nodes.restarted["c"].Sub(nodes.restarted["b"]), 20*time.Minute)
		})
	}
}

// coordinator plays a node that has POST /v1/cluster/update. After that request it answers with each
// status of script in turn, and keeps the last; nil stands for no answer.
type coordinator struct {
	script  []*v1.Node
	started bool
}

// unauthorized in a script stands for the answer to a token that has expired.
var unauthorized = &v1.Node{}

func (c *coordinator) RoundTrip(r *http.Request) (*http.Response, error) {
	var answer any
	switch r.URL.Path {
	case "/v1/cluster":
		answer = v1.Cluster{Self: "a", CanUpdate: true, Members: []v1.Member{{Name: "a"}, {Name: "b"}}}
	case "/v1/cluster/update":
		c.started, answer = true, v1.Task{ID: "t"}
	case "/v1/tasks/t":
		answer = v1.Task{What: "rolling update", State: v1.TaskCanceled}
	case "/v1/node":
		n := &v1.Node{Version: "1", Slot: "a"}
		if c.started {
			n, c.script = c.script[0], c.script[min(1, len(c.script)-1):]
		}
		answer = n
		if n == nil {
			return nil, errors.New("no route to host")
		}
		if n == unauthorized {
			return &http.Response{StatusCode: http.StatusUnauthorized, Status: "401 Unauthorized", Body: http.NoBody}, nil
		}
	default:
		return nil, errors.New("unexpected request")
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

func TestUpdateClusterFollowsTheCoordinator(t *testing.T) {
	const bRestarts, aRestarts, aRuns = "b: is drained and restarts", "a: is drained and restarts", "a: runs the new image"
	at := func(step string) *v1.Node {
		return &v1.Node{Version: "1", Slot: "a", Update: &v1.RollingUpdate{Task: "t", Step: step}}
	}
	newImage, oldImage := &v1.Node{Version: "2", Slot: "b"}, &v1.Node{Version: "2", Slot: "a"}
	for name, c := range map[string]struct {
		script []*v1.Node
		steps  []string
		err    string
	}{
		"all steps":                  {[]*v1.Node{at(""), at(bRestarts), nil, at(bRestarts), at(aRestarts), nil, newImage}, []string{bRestarts, aRestarts, aRuns}, ""},
		"last step missed":           {[]*v1.Node{at(bRestarts), nil, newImage}, []string{bRestarts, aRestarts, aRuns}, ""},
		"crash":                      {[]*v1.Node{at(bRestarts), nil, oldImage}, []string{bRestarts}, "has ended the update"},
		"fallback":                   {[]*v1.Node{at(aRestarts), nil, oldImage}, []string{aRestarts}, "its old image again"},
		"canceled in the last drain": {[]*v1.Node{at(aRestarts), {Version: "1", Slot: "a"}}, []string{aRestarts}, "it was canceled"},
		"token expires":              {[]*v1.Node{at(bRestarts), unauthorized, at(aRestarts)}, []string{bRestarts}, "401"},
		"lost":                       {[]*v1.Node{nil}, nil, "node a does not answer"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var steps []string
			client := &Client{host: "a", http: &http.Client{Transport: &coordinator{script: c.script}}}
			err := client.UpdateCluster(t.Context(), []byte("image"), func(format string, args ...any) { steps = append(steps, fmt.Sprintf(format, args...)) })
			require.Equal(t, c.steps, steps, name)
			if c.err == "" {
				require.NoError(t, err, name)
			} else {
				require.ErrorContains(t, err, c.err, name)
			}
		})
	}
}
