package server_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestStatusAndUptimeThroughAMigrationAndWithoutQuorum(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := threeMembers(t, install(t))
		all["a"].runHAVM("db", 8*mib, v1.Protect{})
		from, to := all[all["a"].vm("db").Node], all["a"]
		if from == to {
			to = all["b"]
		}
		time.Sleep(time.Minute)

		task, err := from.As("ann").VMs().Migrate(t.Context(), "db", client.Any, v1.Move{To: to.Name, Limit: 1})
		require.NoError(t, err)
		eventually(t, "it migrates", func() bool {
			return to.vm("db").Status == v1.VMStatus{State: v1.StatusMigrating, Reason: "to " + to.Name}
		})
		require.NoError(t, from.As("ann").Tasks().Cancel(t.Context(), task.ID))
		eventually(t, "it stays", func() bool { return to.vm("db").Status.State == v1.StatusRunning })

		from.runTask("/v1/vms/db/move", v1.Move{To: to.Name})
		eventually(t, "it has arrived", func() bool { return to.details("db").Status.State == v1.StatusRunning })
		require.Equal(t, to.Name, to.details("db").Node)
		require.Greater(t, to.details("db").Uptime, 60.0)
		to.act("db", "stop")
		to.act("db", "start")
		eventually(t, "it runs again", func() bool { return to.vm("db").State == v1.StateRunning })
		require.Less(t, to.vm("db").Uptime, 60.0)

		owner := all[to.vm("db").Node]
		for _, s := range all {
			if s != owner {
				s.Fail()
			}
		}
		eventually(t, "it is paused", func() bool {
			return owner.details("db").Status == v1.VMStatus{State: v1.StatusPaused, Reason: v1.ReasonNoQuorum}
		})
	})
}

func TestStartOfARefusedHAVMTriesAgainAndGivesOneReason(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.upload(r.a, "tank/db")
		_, err := r.a.VMs().Create(ctx, v1.Definition{Name: "db", Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "tank/db"}}})
		require.NoError(t, err)
		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
		r.Nodes[0].MoveToTrash("tank/db")
		start := func() error {
			_, err := r.a.VMs().Act(ctx, "db", client.Any, v1.ActionStart)
			return err
		}
		_ = start() // it succeeds if the first node has the VM for long enough
		awaitBackoff := func() (status v1.VMStatus) {
			eventually(t, "all nodes have refused it", func() bool {
				v, err := r.a.VMs().Get(ctx, "db")
				status = v.Status
				return err == nil && strings.Contains(status.Reason, "a, b, c cannot have it")
			})
			return status
		}
		status := awaitBackoff()
		require.Equal(t, v1.StatusStartFailed, status.State)
		require.Equal(t, 1, strings.Count(status.Reason, "cannot have it"), status.Reason)

		found := refused(t, http.StatusConflict, start()).Found
		require.Contains(t, found, "does not start")
		require.NotContains(t, found, "room")

		time.Sleep(5 * time.Minute)
		awaitBackoff()
		r.upload(r.a, "tank/db")
		require.NoError(t, start())
		v, err := r.a.VMs().Get(ctx, "db")
		require.NoError(t, err)
		require.Equal(t, v1.StatusRunning, v.Status.State)
	}, "east/1")
}
