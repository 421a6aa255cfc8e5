package nodesim

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/hv"
	"ringo/node/health"
)

// A node that joins was not taken for lost, so nobody has restored its VMs in the cluster.
func TestJoinReportsNamesakeAndLetsItRun(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 4, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a, d := w.machines[0], w.machines[3]
		w.must(d, http.MethodPost, "/v1/cluster/leave", struct{}{})
		time.Sleep(5 * time.Second)
		w.must(d, http.MethodPost, "/v1/vms", definition("dns"))
		w.must(d, http.MethodPost, "/v1/vms/dns/start", nil)
		w.must(a, http.MethodPost, "/v1/vms", definition("dns"))
		w.must(a, http.MethodPost, "/v1/vms/dns/protect", v1.Protect{})
		w.must(d, http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: a.address.String()})
		time.Sleep(10 * time.Second)
		v, err := d.up.Load().node.VMs.Find("dns")
		require.NoError(t, err)
		require.Equal(t, hv.StateRunning, v.Machine().State())
		require.False(t, v.IsTwin())
		require.True(t, d.hasProblem(health.Namesake))
		w.must(d, http.MethodPost, "/v1/vms/dns/rename", v1.Rename{Name: "dns2"})
		time.Sleep(time.Second)
		require.False(t, d.hasProblem(health.Namesake))
	})
}
