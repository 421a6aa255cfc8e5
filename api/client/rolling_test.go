package client

import (
	"encoding/json"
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
