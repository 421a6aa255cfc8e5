package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
)

// TestAmend changes the definition of a VM of the cluster, off and on, by any node.
func TestAmend(t *testing.T) { onFakeClock(t, testAmend) }

func testAmend(t *testing.T) {
	i := install(t)
	var config *server.Config
	a := clustered(t, i, "a", func(c *server.Config) { config = c })
	b := clustered(t, i, "b")
	a.FormCluster(b.Site)
	require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: "web", Memory: 8 * mib, Kernel: "talk"}, nil))
	require.NoError(t, a.do(http.MethodPost, "/v1/vms/web/protect", v1.Protect{Priority: 3}, nil))

	// It is off.
	v := b.details("web")
	d := v.Definition
	require.Empty(t, d.CPUID.Baseline, "it still has that of the cluster when this is sent back")
	d.Memory = 10 * mib
	put := func(s *site, version string) error {
		return s.As("ann").Do(t.Context(), http.MethodPut, "/v1/vms/web", version, d, &v)
	}
	require.NoError(t, put(b, v.Version))
	require.EqualValues(t, 10*mib, v.Definition.Memory)
	refused(t, http.StatusPreconditionFailed, put(b, "another"))
	refused(t, http.StatusForbidden, b.As("oli").Do(t.Context(), http.MethodPut, "/v1/vms/web", v.Version, d, nil))
	d.Memory = 3 * mib
	refused(t, http.StatusUnprocessableEntity, put(b, client.Any))

	// It is on, and gets it when it starts the next time. It moves meanwhile.
	a.act("web", "start")
	eventually(t, "it runs", func() bool { return a.vm("web").State == v1.StateRunning && b.vm("web").State == v1.StateRunning })
	old := b.details("web")
	d.Memory = 12 * mib
	require.NoError(t, put(b, old.Version))
	require.EqualValues(t, 10*mib, v.Definition.Memory)
	require.EqualValues(t, 12*mib, v.Next.Memory)
	refused(t, http.StatusPreconditionFailed, put(a, old.Version))
	from, to := a, b
	if a.vm("web").Node == "b" {
		from, to = b, a
	}
	from.runTask("/v1/vms/web/move", v1.Move{To: to.Name})
	eventually(t, "the node to which it has moved knows of the change", func() bool {
		v := from.details("web")
		return v.State == v1.StateRunning && v.Definition.Memory == 10*mib && v.Next != nil && v.Next.Memory == 12*mib
	})

	// As text, and by a whole ringo.yaml.
	text := fetch[v1.Settings](t, a.As("ann"), "/v1/vms/web/text")
	require.Contains(t, text.Text, "memory: 12M")
	next := v1.NewSettings{Text: strings.Replace(text.Text, "12M", "14M", 1)}
	require.NoError(t, a.As("ann").Do(t.Context(), http.MethodPut, "/v1/vms/web/text", text.Version, next, &v))
	require.EqualValues(t, 14*mib, v.Next.Memory)
	refused(t, http.StatusPreconditionFailed, a.As("ann").Do(t.Context(), http.MethodPut, "/v1/vms/web/text", text.Version, next, nil))
	whole := fetch[v1.Settings](t, a.As("ann"), "/v1/settings")
	require.NotContains(t, whole.Text, "web")
	apply := func(memory string) error {
		entry := "vms:\n- {name: web, kernel: talk, memory: " + memory + "}\n"
		return a.As("ann").Do(t.Context(), http.MethodPut, "/v1/settings", client.Any, v1.NewSettings{Text: strings.Replace(whole.Text, "vms:\n", entry, 1)}, nil)
	}
	require.Contains(t, refused(t, http.StatusUnprocessableEntity, apply("3M")).Found, "vms[0].memory")
	require.NoError(t, apply("16M"))
	now := fetch[v1.Settings](t, a.As("ann"), "/v1/settings")
	require.Equal(t, whole.Text, now.Text)
	eventually(t, "it is changed", func() bool {
		v := b.details("web")
		return v.Next != nil && v.Next.Memory == 16*mib
	})
	b.act("web", "stop")
	b.act("web", "start")
	eventually(t, "it has what was changed last", func() bool {
		v := b.details("web")
		return v.State == v1.StateRunning && v.Definition.Memory == 16*mib && v.Next == nil
	})
	require.Equal(t, 3, config.Cluster.VM("web").Priority)
}
