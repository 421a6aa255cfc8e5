package server_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
)

// TestNoMistakeIsAnInternalError sends each operation names of nothing, the name of a stopped VM, and wrong bodies.
func TestNoMistakeIsAnInternalError(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	browser, _ := s.login("ann", s.Passwords["ann"])
	_, text, _ := s.ask(browser, http.MethodGet, "/v1/openapi.json", "")
	require.Contains(t, text, `"no-vm"`)
	var description struct {
		Paths map[string]map[string]json.RawMessage
	}
	require.NoError(t, json.Unmarshal([]byte(text), &description))
	parameter, refusals := regexp.MustCompile(`\{[^}]*\}`), 0
	for _, path := range slices.Sorted(maps.Keys(description.Paths)) {
		for method := range description.Paths[path] {
			method = strings.ToUpper(method)
			names := []string{"absent", "7", "%20%3F"}
			switch {
			case !parameter.MatchString(path) && (method == http.MethodGet || strings.HasPrefix(path, "/v1/node/") || strings.HasPrefix(path, "/v1/cluster") || path == "/v1/login" || path == "/v1/logout"):
				continue // these take no name, and would stream, end the session or stop the node
			case strings.HasPrefix(path, "/v1/vms/{name}/") && strings.Count(path, "{") > 1:
				names = append(names, "demo")
			}
			for _, name := range names {
				for _, body := range []string{"", "{}", `{"name": "?"}`} {
					url := parameter.ReplaceAllLiteralString(path, name)
					status, text, _ := s.ask(browser, method, url, body, "If-Match", "*", "Sec-Fetch-Site", "same-origin")
					if status < http.StatusBadRequest {
						continue
					}
					refusals++
					var e struct{ Code errcode.Code } // v1.Error would derive a missing one
					_ = json.Unmarshal([]byte(text), &e)
					if status == http.StatusUnauthorized || e.Code.Status() == http.StatusInternalServerError {
						t.Errorf("%s %s %s: %d %s", method, url, body, status, text)
					}
				}
			}
		}
	}
	require.Greater(t, refusals, 500)
}

func TestErrorsHaveTheirCodes(t *testing.T) {
	t.Parallel()
	c := newSite(t).As("ann")
	for path, want := range map[string]errcode.Code{
		"/v1/vms/absent": errcode.NoVM, "/v1/absent": errcode.NoRoute, "/v1/vms?absent=1": errcode.UnknownField, "/v1/volumes/main/absent": errcode.NotFound,
	} {
		require.Equal(t, want, v1.CodeOf(c.Do(t.Context(), http.MethodGet, path, "", nil, nil)), path)
	}
	_, err := c.VMs().Create(t.Context(), v1.Definition{Name: "demo", Memory: 8 * mib, Kernel: "talk"})
	require.Equal(t, errcode.Exists, v1.CodeOf(err))
}
