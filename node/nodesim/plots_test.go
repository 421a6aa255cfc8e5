package nodesim

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestPlotsOutlastAPowerCut(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a := w.machines[0]
		d := definition("dns")
		d.Autostart = false
		w.must(a, http.MethodPost, "/v1/vms", d)
		w.must(a, http.MethodPost, "/v1/vms/dns/start", nil)
		time.Sleep(16 * time.Minute)
		a.cutPower()
		a.start()
		time.Sleep(10 * time.Second)
		h, err := client.Get[v1.History](t.Context(), a.api, "/v1/history?week=true")
		require.NoError(t, err)
		require.NotEmpty(t, h.VMs["dns"].Memory)
		require.Positive(t, slices.Max(h.VMs["dns"].Memory))
	})
}
