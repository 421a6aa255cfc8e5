package server_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
)

// pollCluster fetches the cluster after its cached overview has expired.
func pollCluster(t *testing.T, c *client.Client, since, loads string) v1.Cluster {
	t.Helper()
	time.Sleep(5 * time.Second)
	answer, err := client.Get[v1.Cluster](t.Context(), c, "/v1/cluster?"+url.Values{"since": {since}, "loads": {loads}}.Encode())
	require.NoError(t, err)
	return answer
}

func rowsOf(c v1.Cluster) (rows []string) {
	for _, v := range c.VMs {
		rows = append(rows, v.Node+"/"+v.Name+" "+v.State)
	}
	return rows
}

func TestAPollOfTheClusterGetsWhatHasChanged(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.startOnVolumes("tank/system", "main/data")
		createOn(t, r.Nodes[2], "idle")
		first := pollCluster(t, r.b, "", "")
		require.Nil(t, first.Changes)
		require.Subset(t, rowsOf(first), []string{"a/db running", "c/idle created"})

		quiet := pollCluster(t, r.b, first.Revision, "a/db")
		require.Empty(t, quiet.VMs, "only the uptime has changed")
		require.NotZero(t, quiet.Changes.Loads["a/db"].Memory)
		require.Len(t, quiet.Members, 3)
		require.Empty(t, quiet.Links)
		withLinks := fetch[v1.Cluster](t, r.b, "/v1/cluster?links=true&since="+quiet.Revision)
		require.Empty(t, withLinks.VMs)
		require.Len(t, withLinks.Links, 6)

		require.NoError(t, r.c.VMs().Delete(ctx, "idle", client.Any))
		require.NoError(t, r.c.Volumes().Resize(ctx, "tank/system", client.Any, 3*mib))
		changed := pollCluster(t, r.b, quiet.Revision, "")
		require.Equal(t, []string{"c/idle"}, changed.Changes.Gone)
		require.Equal(t, []string{"a/db running"}, rowsOf(changed))
		require.EqualValues(t, 4*mib, changed.VMs[0].Storage)

		r.act(v1.ActionStop)
		r.act(v1.ActionStart)
		require.Equal(t, []string{"a/db running"}, rowsOf(pollCluster(t, r.b, changed.Revision, "")), "its uptime begins anew")
		require.Nil(t, pollCluster(t, r.c, changed.Revision, "").Changes, "another node does not know the revision")
	}, "east/1")
}

func TestAPollNamesNoVMThatItsUserMayNotSee(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		createOn(t, r.Nodes[0], "secret")
		succeeds(t)(r.a.Access().ChangeUser(t.Context(), "vic", v1.UserChange{Tags: "lab"}))
		before := pollCluster(t, r.a, "", "")
		require.NoError(t, r.a.VMs().Delete(t.Context(), "secret", client.Any))
		require.Nil(t, pollCluster(t, r.Nodes[0].As("vic"), before.Revision, "a/demo").Changes)
	})
}

func TestTheListOfTheClusterFollowsANodeThatRestarts(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		stateOfDB := func() string {
			all, err := r.b.VMs().ListCluster(t.Context())
			require.NoError(t, err)
			require.Equal(t, "db", all[0].Name)
			return all[0].State
		}
		createOn(t, r.Nodes[0], "db")
		r.act(v1.ActionStart)
		require.Equal(t, v1.StateRunning, stateOfDB())
		require.Equal(t, v1.StateRunning, stateOfDB())
		r.Nodes[0].Fail()
		r.Nodes[0].Boot(nil)
		time.Sleep(10 * time.Second)
		require.Equal(t, v1.StateCreated, stateOfDB())
	})
}
