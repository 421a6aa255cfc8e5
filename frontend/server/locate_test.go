package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// placements lists the VMs of a cluster as NAME@NODE:STATE.
func placements(t *testing.T, s *servertest.Site) (all []string) {
	t.Helper()
	list, err := s.As("ann").VMs().ListCluster(t.Context())
	require.NoError(t, err)
	for _, v := range list {
		if v.Name == "db" {
			all = append(all, v.Name+"@"+v.Node+":"+v.State)
		}
	}
	return all
}

func createOn(t *testing.T, s *servertest.Site, name string, tags ...string) {
	t.Helper()
	_, err := s.As("ann").VMs().Create(t.Context(), v1.Definition{Name: name, Memory: 8 * mib, Kernel: "talk", Tags: tags})
	require.NoError(t, err)
}

func TestAnyMemberFindsAnyVM(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		nodes := i.NewRack().AddCluster(i, "a", "b", "c")
		a, b := nodes[0], nodes[1]
		ann := a.As("ann")
		createOn(t, b, "db")
		v, err := ann.VMs().Act(ctx, "db", client.Any, v1.ActionStart)
		require.NoError(t, err, "at once, before any record of it")
		require.Equal(t, v1.StateRunning, v.State)
		require.Equal(t, []string{"db@b:running"}, placements(t, a))

		// A task that this node has not forwarded.
		task, err := b.As("ann").VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "c", Limit: 1 << 20})
		require.NoError(t, err)
		tasks, err := ann.Tasks().ListCluster(ctx, false)
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(tasks, func(x v1.Task) bool { return x.ID == task.ID && x.Node == "b" }))
		for over := false; !over; time.Sleep(20 * time.Millisecond) {
			require.Len(t, placements(t, a), 1, "a migrating VM is listed once")
			for _, s := range nodes {
				v, err := s.As("ann").VMs().Get(ctx, "db")
				require.NoError(t, err)
				require.False(t, v.Incoming)
			}
			now, err := ann.Tasks().Get(ctx, task.ID)
			require.NoError(t, err)
			over, err = now.End()
			require.NoError(t, err)
		}
		require.Equal(t, []string{"db@c:running"}, placements(t, a))

		b.DefineNamesake("db")
		time.Sleep(5 * time.Second)
		_, err = ann.VMs().Get(ctx, "db")
		refused(t, http.StatusConflict, err)
		require.ErrorContains(t, err, "the nodes b and c each have a VM db")
		v, err = b.As("ann").VMs().Get(ctx, "db")
		require.NoError(t, err)
		require.Equal(t, v1.StateCreated, v.State, "a node answers for its own")
		require.NoError(t, ann.Do(ctx, http.MethodGet, "/v1/nodes/c/vms/db", "", nil, &v))
		require.Equal(t, v1.StateRunning, v.State)
	})
}

func TestTheVMsOfALostNodeStayListed(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		nodes := i.NewRack().AddCluster(i, "a", "b", "c")
		a, b, c := nodes[0], nodes[1], nodes[2]
		ann := a.As("ann")
		createOn(t, b, "db")
		createOn(t, c, "web", "shop")
		succeeds(t)(ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Tags: "shop"}))
		time.Sleep(5 * time.Second)
		b.Fail()

		began := time.Now()
		_, err := ann.VMs().Get(ctx, "web")
		require.NoError(t, err)
		require.Less(t, time.Since(began), time.Second, "the lost node does not delay it")
		lost, err := ann.VMs().Get(ctx, "db")
		require.NoError(t, err)
		require.Equal(t, []string{v1.StateUnknown, "b", "talk"}, []string{lost.State, lost.Node, lost.Definition.Kernel})
		_, err = ann.VMs().Act(ctx, "db", client.Any, v1.ActionStart)
		refused(t, http.StatusBadGateway, err)
		require.ErrorContains(t, err, "is on node b, which does not answer")
		_, err = ann.VMs().Get(ctx, "new")
		require.Contains(t, refused(t, http.StatusNotFound, err).Do, "a node that does not answer: b")
		require.Equal(t, []string{"db@b:unknown"}, placements(t, a))
		require.True(t, slices.ContainsFunc(a.Cluster(t).VMs, func(v v1.ClusterVM) bool { return v.Name == "db" && v.State == v1.StateUnknown }))
		_, err = ann.Tasks().ListCluster(ctx, true)
		require.NoError(t, err)
		require.Equal(t, "b", ann.Missing())

		time.Sleep(2 * time.Minute)
		var alerts any
		require.NoError(t, ann.Do(ctx, http.MethodGet, "/v1/alerts", "", nil, &alerts))
		require.Regexp(t, "node b does not answer; its VMs without HA do not fail over: .*db", alerts)

		seen, err := a.As("oli").VMs().ListCluster(ctx)
		require.NoError(t, err)
		require.Len(t, seen, 1)
		_, err = a.As("oli").VMs().Get(ctx, "db")
		refused(t, http.StatusForbidden, err)
	})
}

func TestANamedNodeSaysWhereAnHAVMIs(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		nodes := i.NewRack().AddCluster(i, "a", "b", "c")
		ann := nodes[0].As("ann")
		createOn(t, nodes[0], "db")
		_, err := ann.VMs().Act(ctx, "db", client.Any, v1.ActionStart)
		require.NoError(t, err)
		require.NoError(t, ann.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
		time.Sleep(5 * time.Second)

		onB := ann.On("b").VMs()
		v, err := onB.Get(ctx, "db")
		require.NoError(t, err)
		require.Equal(t, "it is on node a", v.Reason)
		_, err = onB.Act(ctx, "db", client.Any, v1.ActionPause)
		require.ErrorContains(t, err, "the VM db is on node a")
		_, err = onB.Reboot(ctx, "db", client.Any, v1.GuestShutdown{})
		require.ErrorContains(t, err, "the VM db is on node a")
	})
}

func TestAListWaitsLittleForANodeWithoutHeartbeats(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		nodes := i.NewRack().AddCluster(i, "a", "b", "c")
		time.Sleep(5 * time.Second)
		nodes[1].Fail()
		defer i.Network.Listen(nodes[1].Address).Close() // a dead machine does not refuse connections either
		time.Sleep(10 * time.Second)
		ann := nodes[0].As("ann")

		began := time.Now()
		_, err := ann.Tasks().ListCluster(t.Context(), true)
		require.NoError(t, err)
		require.Equal(t, "b", ann.Missing())
		require.NotEmpty(t, nodes[0].Cluster(t).Members[1].Problem)
		require.Less(t, time.Since(began), 2*time.Second)
	})
}
