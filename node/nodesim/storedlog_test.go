package nodesim

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestLogOutlastsRestartAndPowerCut(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a, node := w.machines[0], w.machines[1].api.On("a").Node()
		a.up.Load().node.Log.Errorf("before the restart")
		_ = w.ask(a, http.MethodPost, "/v1/node/restart", nil) // its task ends with the node
		time.Sleep(20 * time.Second)
		between := time.Now()
		a.up.Load().node.Log.Errorf("before the power cut")
		time.Sleep(3 * time.Second)
		a.cutPower()
		a.start()
		time.Sleep(10 * time.Second)

		boots, err := node.Boots(t.Context())
		require.NoError(t, err)
		require.Len(t, boots.Boots, 3)
		for i, end := range []string{"shutdown", "unexpected", "running"} {
			require.Equal(t, end, boots.Boots[i].End)
		}
		for q, want := range map[v1.LogQuery][]bool{
			{}: {true, true}, {Boot: "0"}: {false, false}, {Boot: "-1"}: {false, true}, {Since: between}: {false, true}, {Until: between.Add(-1)}: {true, false},
		} {
			page, err := node.LogHistory(t.Context(), q)
			require.NoError(t, err)
			require.Empty(t, page.Warnings)
			for i, text := range []string{"before the restart", "before the power cut"} {
				require.Equal(t, want[i], slices.ContainsFunc(page.Entries, func(e v1.LogEntry) bool { return e.Text == text && e.Boot == i-2 }), "%+v: %s", q, text)
			}
		}
	})
}
