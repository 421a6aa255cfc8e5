package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/release"
)

func TestASnapshotThatNeedsItsVMsIDKeepsANodeFromLevel04(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		ctx, i := t.Context(), install(t)
		late := i.AddMember("late")
		i.Level = release.Level04
		first := i.AddMember("first")
		require.NoError(t, first.As("ann").Cluster().Create(ctx, "office"))
		time.Sleep(5 * time.Second)
		c := late.As("ann")
		completes(t, c)(c.Snapshots().Take(ctx, "other", v1.NewSnapshot{Name: "before"}))
		completes(t, c)(c.VMs().Rename(ctx, "other", client.Any, "shop"))
		completes(t, c)(c.Snapshots().Take(ctx, "shop", v1.NewSnapshot{Name: "after"}))

		err := c.Cluster().Join(ctx, first.Address)
		require.Equal(t, errcode.EarlierVersion, v1.CodeOf(err))
		require.ErrorContains(t, err, "before of VM shop")
		require.Len(t, first.Cluster(t).Members, 1)

		require.NoError(t, late.Node.Snapshots.Delete("shop", "before"))
		require.NoError(t, c.Cluster().Join(ctx, first.Address))
		require.Equal(t, release.Level04, late.Node.Level())
		require.Equal(t, 1, late.Node.Snapshots.Count("shop"))
	})
}

func TestBackupsStayWithAVMWhoseNodeJoinsAtLevel04(t *testing.T) {
	onBackupLab(t, release.Level05, []string{"a"}, func(t *testing.T, l *backupLab) {
		l.define(0, "web", "web", "")
		l.job(0, "web")
		l.run()
		id := l.get("web").ID
		require.NoError(t, l.nodes[0].Node.Config.Store().SetLevel(release.Level04))
		time.Sleep(time.Minute)
		l.run()
		l.requireIncremental("web")

		_, err := l.admin.Cluster().Finalize(t.Context(), v1.Finalize{})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Equal(t, id, l.get("web").ID)
		l.run()
		l.requireIncremental("web")
		require.Len(t, l.backupsOf(l.admin, "web"), 3)
	})
}

func TestADefinitionThatCannotRunHasTheStatusOfRelease04(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		_, err := r.a.VMs().Define(ctx, v1.NewDefinition{Text: "{name: web, memory: 8M, kernel: talk}"})
		require.NoError(t, err)
		change := func() error {
			body := v1.NewSettings{Text: "{name: web, memory: 8M, kernel: talk, cpuid: {baseline: x86-64-v3}}"}
			return r.a.Do(ctx, http.MethodPut, "/v1/vms/web/text", client.Any, body, nil)
		}
		refused(t, http.StatusConflict, change())
		db := map[string]any{"name": "db", "memory": 8 * mib, "kernel": "talk", "cpuid": map[string]string{"baseline": "x86-64-v3"}}
		refused(t, http.StatusConflict, r.a.Do(ctx, http.MethodPost, "/v1/vms", "", db, nil))
		require.NoError(t, r.a.VMs().Protect(ctx, "web", client.Any, v1.Protect{}))
		refused(t, http.StatusConflict, change())
	})
}
