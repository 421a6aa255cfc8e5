package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// TestNamesakesInheritNothing: a user or a VM has the name of a removed one.
func TestNamesakesInheritNothing(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a, ctx := threeMembers(t, install(t))["a"], t.Context()
		ann := a.As("ann")
		a.act("other", v1.ActionStart)
		task, err := a.As("oli").Snapshots().Take(ctx, "other", v1.NewSnapshot{Name: "secret"})
		require.NoError(t, err)
		_ = ann.Wait(ctx, task.ID, nil)
		time.Sleep(time.Minute)
		a.act("other", v1.ActionStop)
		history := func() map[string]v1.Series {
			return fetch[v1.History](t, ann, "/v1/history").VMs
		}
		require.Contains(t, history(), "other")
		require.NoError(t, ann.VMs().Delete(ctx, "other", client.Any))
		require.NoError(t, a.Node.Editor.Define("other", []byte("{name: other, memory: 8M, kernel: talk, tags: shop}"), ""))
		require.NotContains(t, history(), "other")

		tasks := func() int {
			all, err := a.As("oli").Tasks().History(ctx)
			require.NoError(t, err)
			return len(all)
		}
		succeeds(t)(ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Tags: "shop"}))
		require.Equal(t, 1, tasks())
		require.NoError(t, a.Keys.RemoveUser("oli"))
		_, err = a.Keys.AddUser("oli", v1.RoleOperate, "shop")
		require.NoError(t, err)
		folder := client.New(client.Config{Address: a.Address, Node: "a", Authority: a.Keys.Authority(), Token: a.Keys.SystemToken(), Dial: client.DialWith(a.Network.Dial)})
		defer folder.Close()
		_, err = folder.Access().Exchange(ctx, a.Keys.Changes())
		require.NoError(t, err)
		require.Zero(t, tasks())
		_, err = a.As("oli").Tasks().Get(ctx, task.ID)
		refused(t, http.StatusForbidden, err)
	})
}
