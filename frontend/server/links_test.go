package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestLinks: any node shows the links of all, and a lost node costs only what it measured.
func TestLinks(t *testing.T) { onFakeClock(t, testLinks) }

func testLinks(t *testing.T) {
	i := install(t)
	a, b, c := clustered(t, i, "a"), clustered(t, i, "b"), clustered(t, i, "c")
	a.FormCluster()
	require.Empty(t, a.Cluster(t).Links)
	for _, s := range []*site{b, c} {
		require.NoError(t, s.do(http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: a.Address}, nil))
	}
	links := func(s *site) (all []string) {
		for _, l := range s.Cluster(t).Links {
			require.Equal(t, l.State == v1.LinkUp, l.RoundTrip > 0)
			all = append(all, fmt.Sprintf("%s-%s %s", l.Node, l.Peer, l.State))
		}
		return all
	}
	for _, s := range []*site{a, b, c} {
		eventually(t, "all links are up", func() bool {
			return slices.Equal(links(s), []string{"a-b up", "a-c up", "b-a up", "b-c up", "c-a up", "c-b up"})
		})
	}
	require.NoError(t, b.Node.Close())
	b.Close()
	for _, s := range []*site{a, c} {
		eventually(t, "those to b are lost", func() bool {
			return slices.Equal(links(s), []string{"a-b lost", "a-c up", "c-a up", "c-b lost"})
		})
	}
	page := a.metricsPage()
	require.Regexp(t, `(?m)^ringo_link_up\{peer="b",address="127.0.0.1:\d+",network=""\} 0$`, page)
	require.Regexp(t, `(?m)^ringo_link_loss_ratio\{peer="b",.*\} 1$`, page)
	require.NotRegexp(t, `(?m)^ringo_link_round_trip_seconds\{peer="b"`, page)
}
