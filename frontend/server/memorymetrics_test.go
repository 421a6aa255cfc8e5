package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// dynamicSite is a node that runs the dynamic VM dyn and the reserved VM other.
func dynamicSite(t *testing.T) (*site, *servertest.Swap) {
	i := install(t)
	swap := i.WithSwap(200<<20, 514<<20, true)
	i.More = servertest.DynamicVM("dyn")
	s := &site{i.Add("web"), t}
	for _, name := range []string{"dyn", "other"} {
		s.act(name, "start")
	}
	return s, swap
}

func (s *site) metricsPage() string {
	b, _ := s.login("vic", s.Passwords["vic"])
	_, page, _ := s.ask(b, http.MethodGet, "/metrics", "")
	return page
}

func TestDynamicMemoryIsVisible(t *testing.T) { onFakeClock(t, testDynamicMemoryIsVisible) }

func testDynamicMemoryIsVisible(t *testing.T) {
	s, swap := dynamicSite(t)
	require.NotNil(t, s.details("dyn").Load.Dynamic, "before the first sample")
	require.Nil(t, s.details("other").Load.Dynamic)
	time.Sleep(time.Minute)
	d := s.details("dyn").Load.Dynamic
	require.Equal(t, []uint64{256 << 20, 64 << 20, 256 << 20}, []uint64{d.Size, d.Reserved, d.SwapBacking})
	require.NotZero(t, d.Swapped)

	n := fetch[v1.Node](t, s.As("ann"), "/v1/node")
	require.EqualValues(t, 512<<20, n.Memory.Overcommit.Swap)
	require.Equal(t, d.Size, n.Load.Dynamic.Size)

	h := fetch[v1.History](t, s.As("ann"), "/v1/history")
	require.Nil(t, h.VMs["other"].Dynamic)
	for _, series := range []v1.Series{h.Node, h.VMs["dyn"]} {
		require.Len(t, series.Dynamic.Swapped, len(series.CPU))
		require.NotZero(t, slices.Max(series.Dynamic.Swapped))
	}
	require.Contains(t, s.metricsPage(), `ringo_vm_dynamic_memory_bytes{vm="dyn",kind="reserved"} 6.7108864e+07`)

	release := swap.Hold()
	defer release()
	require.NoError(t, s.do(http.MethodPost, "/v1/vms/dyn/nmi", nil, nil)) // its handler is in swap
	eventually(t, "it waits", func() bool { return s.details("dyn").Waiting == v1.WaitingForMemory })
	require.Equal(t, v1.StateRunning, s.details("dyn").State)
	require.Contains(t, s.metricsPage(), `ringo_vm_memory_waiting{vm="dyn"} 1`)
	release()
	eventually(t, "it goes on", func() bool { return s.details("dyn").Waiting == "" })
}
