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
		for _, query := range []string{"week=true", "range=month", "range=year"} {
			h, err := client.Get[v1.History](t.Context(), a.api, "/v1/history?"+query)
			require.NoError(t, err)
			require.NotEmpty(t, h.VMs["dns"].Memory, query)
			require.Positive(t, slices.Max(h.VMs["dns"].Memory), query)
			require.Positive(t, slices.Max(h.Own.Memory), query)
		}
	})
}

func TestANodeKeepsTheYearOfAVMThatHasLeft(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		w.must(a, http.MethodPost, "/v1/vms", definition("dns"))
		w.must(a, http.MethodPost, "/v1/vms/dns/start", nil)
		time.Sleep(time.Minute)
		w.must(a, http.MethodPost, "/v1/vms/dns/move", v1.Move{To: b.name})
		time.Sleep(time.Minute)
		key := "id:" + w.listed(a, "dns").ID
		for _, m := range []*machine{a, b} {
			h, err := m.api.Node().History(t.Context(), v1.RangeYear, key)
			require.NoError(t, err)
			require.Len(t, h.VMs, 1)
			require.Positive(t, slices.Max(h.VMs[key].Memory), m.name)
		}
	})
}
