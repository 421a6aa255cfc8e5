package member

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
)

func twoSites() *state.State {
	return &state.State{Members: map[string]*state.Member{
		"a": {Name: "a", ID: 1, Site: "east", Features: state.Features()},
		"b": {Name: "b", ID: 2, Site: "west", Features: state.Features()},
		"w": {Name: "w", ID: 3, Witness: true, Features: state.Features()},
	}}
}

func TestOldMembersRefuseSites(t *testing.T) {
	s := twoSites()
	require.NoError(t, refuseSite(s, "east"))
	s.Members["w"].Features = []string{state.FeatureClusterPools}
	require.ErrorContains(t, refuseSite(s, "east"), "a version without sites: w")
}

func TestSiteProblems(t *testing.T) {
	link := func(peer string, ms time.Duration) Link {
		return Link{Peer: peer, State: heartbeat.Up, RoundTrip: ms * time.Millisecond}
	}
	v := agent.View{State: twoSites(), Voters: []string{"a", "b", "w"}}
	require.Empty(t, siteProblems(v, "a", []Link{link("b", 40), link("b", 5), link("w", 100)}))
	require.Equal(t, []string{"the round trip to site west takes more than 5ms"}, siteProblems(v, "a", []Link{link("b", 6)}))
	v.Voters = []string{"b"}
	require.Contains(t, siteProblems(v, "a", nil)[0], "if site west is lost")
}
