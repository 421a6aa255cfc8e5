package client

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// lossy loses the first request for the status of b after that node's first minute.
type lossy struct {
	threeNodes
	lost bool
}

func (n *lossy) RoundTrip(r *http.Request) (*http.Response, error) {
	if at, ok := n.restarted["b"]; ok && !n.lost && time.Since(at) > time.Minute && r.URL.Path == "/v1/nodes/b/node" {
		n.lost = true
		return nil, errors.New("connection reset by peer")
	}
	return n.threeNodes.RoundTrip(r)
}

// TestUpdateClusterSurvivesALostRequest: the node has kept its new image by then.
func TestUpdateClusterSurvivesALostRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := &lossy{restarted: map[string]time.Time{}, after: func(*v1.Member, time.Duration) {}}
		c := &Client{host: "a", http: &http.Client{Transport: nodes}}
		require.NoError(t, c.UpdateCluster(t.Context(), []byte("image"), t.Logf))
		require.True(t, nodes.lost)
	})
}
