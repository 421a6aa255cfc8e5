package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
)

func TestAlertRules(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, rules := t.Context(), r.c.Alerts()
		for _, wrong := range []v1.AlertRule{{}, {CPU: 90, Pool: 70}, {CPU: 101}, {Memory: 90}, {Pool: 70, For: 60}, {CPU: 1, For: 9999}} {
			_, err := rules.PutRule(ctx, "wrong", wrong)
			refused(t, http.StatusUnprocessableEntity, err)
		}
		for name, rule := range map[string]v1.AlertRule{
			"slow": {Latency: 50, For: 60, Severity: "critical"}, "tagged": {Latency: 50, For: 60, Tag: "shop"}, "filling": {Pool: 1}, "full": {Pool: 90},
			"tight": {Memory: 99, Nodes: true, For: 60},
		} {
			_, err := rules.PutRule(ctx, name, rule)
			require.NoError(t, err)
		}
		open := func() (all []string) {
			alerts, err := r.b.Alerts().List(ctx)
			require.NoError(t, err)
			for _, a := range alerts.Open {
				if a.Kind == "threshold" && (a.Object == "pool tank rule filling" || a.Object[0] != 'p') {
					all = append(all, a.Severity+" "+a.Object)
				}
			}
			return slices.Sorted(slices.Values(all))
		}
		r.startDB()
		time.Sleep(3 * time.Minute)
		require.Equal(t, []string{"warning pool tank rule filling"}, open())

		r.Disconnect("a", "west")
		disk := r.db(0).Backends().Disk(1)
		go func() {
			for ctx.Err() == nil {
				_ = block.ReadAt(disk, make([]byte, 4096), 0)
				time.Sleep(time.Second)
			}
		}()
		time.Sleep(3 * time.Minute)
		require.Equal(t, []string{"critical vm db rule slow", "warning pool tank rule filling"}, open())
		require.Positive(t, slices.Max(fetch[v1.History](t, r.a, "/v1/history").VMs["db"].IOPS))
		r.Connect("a", "west")
		_, err := rules.DeleteRule(ctx, "filling")
		require.NoError(t, err)
		time.Sleep(10 * time.Minute)
		require.Empty(t, open())
	}, "east/1")
}
