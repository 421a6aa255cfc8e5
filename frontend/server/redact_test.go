package server_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node/store"
)

// TestViewReadsNoGuestSecrets asks every route that answers with JSON, and the events.
func TestViewReadsNoGuestSecrets(t *testing.T) { onFakeClock(t, testViewReadsNoGuestSecrets) }

func testViewReadsNoGuestSecrets(t *testing.T) {
	s := clustered(t, install(t), "a")
	s.FormCluster()
	define := func(name, cloudInit string) {
		require.NoError(t, s.Node.Editor.Define(name, []byte("name: "+name+"\nmemory: 8M\nkernel: talk\n"+cloudInit), store.Any))
	}
	define("own", "cloud-init:\n  # password: $6$a$SECRET\n  password: $6$b$SECRET\n  hostname: shop")
	define("desk", "unattend: <unattend>SECRET</unattend>")
	define("changed", "")
	s.act("changed", "start")
	define("changed", "cloud-init.user-data: SECRET\nunattend: <unattend>SECRET</unattend>")
	define("shared", "cloud-init: {user-data: SECRET, meta-data: SECRET, network-config: SECRET}")
	require.NoError(t, s.do(http.MethodPost, "/v1/vms/shared/protect", v1.Protect{}, nil))

	var api struct{ Paths map[string]map[string]any }
	require.NoError(t, s.do(http.MethodGet, "/v1/openapi.json", nil, &api))
	secrets := func(user string) (in []string) {
		c, seen := s.As(user), map[string]bool{}
		for route, methods := range api.Paths {
			for _, vm := range []string{"own", "desk", "changed", "shared"} {
				path := strings.ReplaceAll(route, "{name}", vm)
				if methods["get"] == nil || seen[path] || path == "/v1/events" {
					continue
				}
				seen[path] = true
				if text, _ := client.Get[json.RawMessage](t.Context(), c, path); strings.Contains(string(text), "SECRET") {
					in = append(in, path)
				}
			}
		}
		for _, vm := range []string{"own", "desk", "changed"} {
			require.ErrorIs(t, c.Events(t.Context(), 100, func(e client.Event) error {
				var v v1.VM
				if e.Name != v1.EventVM || json.Unmarshal(e.Data, &v) != nil || v.Name != vm || v.Definition.CloudInit == nil && v.Definition.Unattend == "" && v.Next == nil {
					return nil
				}
				if strings.Contains(string(e.Data), "SECRET") {
					in = append(in, "event "+vm)
				}
				return io.EOF
			}), io.EOF)
		}
		return in
	}
	require.Empty(t, secrets("vic"))
	require.Subset(t, secrets("ann"), []string{
		"/v1/settings", "/v1/vms", "/v1/vms/own", "/v1/vms/changed", "/v1/vms/shared", "/v1/vms/own/text", "/v1/vms/shared/text", "event own", "event desk", "event changed",
	})

	shown := fetch[v1.Settings](t, s.As("vic"), "/v1/settings")
	require.Contains(t, shown.Text, "hostname: shop")
	_, plainHash, err := s.Node.Config.Text()
	require.NoError(t, err)
	require.NotEqual(t, plainHash, shown.Version, "guesses could be tested against it")
	err = s.As("ann").Do(t.Context(), http.MethodPut, "/v1/settings", shown.Version, v1.NewSettings{Text: shown.Text}, nil)
	require.Contains(t, refused(t, http.StatusUnprocessableEntity, err).Found, "cloud-init.user-data")
}
