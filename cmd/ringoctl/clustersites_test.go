package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/command/clustercmd"
)

func TestClusterShowsSites(t *testing.T) {
	x := &v1.Cluster{Members: []v1.Member{{Name: "a", Votes: true}, {Name: "b"}, {Name: "w", Votes: true}}}
	var b strings.Builder
	require.NoError(t, clustercmd.WriteCluster(&b, x))
	require.NotContains(t, b.String(), "SITE")
	x.PreferredSite, x.Members[0].Site, x.Members[1].Site = "east", "east", "east"
	require.NoError(t, clustercmd.WriteCluster(&b, x))
	require.Regexp(t, `(?m)^\(none\) +no +1 +w\neast +yes +1 +a, b$`, b.String())
}

func TestClusterShowsWitnessAndTemplates(t *testing.T) {
	x := &v1.Cluster{
		Members: []v1.Member{{Name: "a", Votes: true}, {Name: "b"}},
		VMs:     []v1.ClusterVM{{Name: "debian", State: "created", Template: true}, {Name: "lost", State: v1.StateUnknown, Template: true}},
	}
	var b strings.Builder
	require.NoError(t, clustercmd.WriteCluster(&b, x))
	require.Regexp(t, `(?m)^debian +template .*\nlost +unknown `, b.String())
	require.Contains(t, b.String(), "ringoctl witness", "a quorum disk needs a SAN")
	x.Members = append(x.Members, v1.Member{Name: "w", Votes: true, Witness: true})
	require.NoError(t, clustercmd.WriteCluster(&b, x))
	require.Regexp(t, `(?m)^w .*  votes, witness$`, b.String())
}
