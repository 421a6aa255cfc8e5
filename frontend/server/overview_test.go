package server_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
)

// TestWhoeverGoesAway does not have others see a cluster whose nodes do not answer.
func TestWhoeverGoesAway(t *testing.T) {
	t.Parallel()
	i := servertest.Install(t)
	dials, goOn := make(chan struct{}, 100), make(chan struct{})
	a := clustered(t, i, "a", func(c *server.Config) {
		c.DialNode = func(ctx context.Context, network, address string) (net.Conn, error) {
			dials <- struct{}{}
			<-goOn
			return new(net.Dialer).DialContext(ctx, network, address)
		}
	})
	b := clustered(t, i, "b")
	a.FormCluster(b.Site)

	ctx, cancel := context.WithCancel(t.Context())
	gone := make(chan error, 1)
	go func() {
		_, err := client.Get[v1.Cluster](ctx, a.As("vic"), "/v1/cluster")
		gone <- err
	}()
	<-dials
	cancel()
	require.ErrorIs(t, <-gone, context.Canceled)
	seen := make(chan v1.Cluster, 1)
	go func() {
		c, _ := client.Get[v1.Cluster](t.Context(), a.As("vic"), "/v1/cluster")
		seen <- c
	}()
	var c v1.Cluster
	select {
	case c = <-seen:
		close(goOn)
	case <-time.After(200 * time.Millisecond): // the first look has not ended yet
		close(goOn)
		c = <-seen
	}
	require.Len(t, c.Members, 2)
	require.NotContains(t, c.Members[1].Problem, "canceled")
}
