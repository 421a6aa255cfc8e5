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

// operations returns the methods of each path of the API.
func (s *site) operations() map[string]map[string]json.RawMessage {
	var text json.RawMessage
	require.NoError(s.t, s.do(http.MethodGet, "/v1/openapi.json", nil, &text))
	require.Contains(s.t, string(text), `"no-vm"`)
	var description struct {
		Paths map[string]map[string]json.RawMessage
	}
	require.NoError(s.t, json.Unmarshal(text, &description))
	return description.Paths
}

// refuses sends a request, and fails the test if the answer is an internal error.
func (s *site) refuses(browser *http.Client, method, url, body string) bool {
	status, text, _ := s.ask(browser, strings.ToUpper(method), url, body, "If-Match", "*", "Sec-Fetch-Site", "same-origin")
	if status < http.StatusBadRequest {
		return false
	}
	var e struct{ Code errcode.Code } // v1.Error would derive a missing one
	_ = json.Unmarshal([]byte(text), &e)
	if status == http.StatusUnauthorized || e.Code.Status() == http.StatusInternalServerError {
		s.t.Errorf("%s %s %s: %d %s", method, url, body, status, text)
	}
	return true
}

// isOfNodeOrCluster reports whether a path takes no name, and may stop the node or change its cluster.
func isOfNodeOrCluster(path string) bool {
	return !strings.Contains(path, "{") && (strings.HasPrefix(path, "/v1/node/") || strings.HasPrefix(path, "/v1/cluster"))
}

// TestNoMistakeIsAnInternalError sends each operation names of nothing, the name of a stopped VM, and wrong bodies.
func TestNoMistakeIsAnInternalError(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	browser, _ := s.login("ann", s.Passwords["ann"])
	operations, parameter, refusals := s.operations(), regexp.MustCompile(`\{[^}]*\}`), 0
	for _, path := range slices.Sorted(maps.Keys(operations)) {
		for method := range operations[path] {
			names := []string{"absent", "7", "%20%3F"}
			switch {
			case isOfNodeOrCluster(path):
				continue // see the next test
			case !parameter.MatchString(path) && (method == "get" || path == "/v1/login" || path == "/v1/logout"):
				continue // these take no name, and would stream or end the session
			case strings.HasPrefix(path, "/v1/vms/{name}/") && strings.Count(path, "{") > 1:
				names = append(names, "demo")
			}
			for _, name := range names {
				for _, body := range []string{"", "{}", `{"name": "?"}`} {
					if s.refuses(browser, method, parameter.ReplaceAllLiteralString(path, name), body) {
						refusals++
					}
				}
			}
		}
	}
	require.Greater(t, refusals, 500)
}

// TestNoMistakeOnANodeOrClusterIsAnInternalError takes a new node after each change that has succeeded.
func TestNoMistakeOnANodeOrClusterIsAnInternalError(t *testing.T) {
	for _, kind := range []string{"that cannot be a member", "in no cluster", "in a cluster"} {
		t.Run("a node "+kind, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				i, refusals := install(t), 0
				var s *site
				var browser *http.Client
				renew := func() {
					if kind == "that cannot be a member" {
						s = &site{i.Add("a"), t}
					} else {
						s = (&site{i.AddMember("a"), t})
						if kind == "in a cluster" {
							require.NoError(t, s.As("ann").Cluster().Create(t.Context(), "office"))
						}
					}
					browser, _ = s.login("ann", s.Passwords["ann"])
				}
				renew()
				operations := s.operations()
				for _, path := range slices.DeleteFunc(slices.Sorted(maps.Keys(operations)), func(p string) bool { return !isOfNodeOrCluster(p) }) {
					for method := range operations[path] {
						for _, body := range []string{
							`{"name": "?"}`, `{"member": "` + s.Address + `"}`, `{"unit": "absent/7"}`, `{"site": "absent"}`, `{"nodes": 1}`, `{"text": "?"}`,
							`{"name": "?", "addresses": ["?"], "api": []}`, `{"disk": "absent"}`, "{}", "",
						} {
							if !s.refuses(browser, method, path, body) {
								if method != "get" {
									renew()
								}
								break
							}
							refusals++
						}
					}
				}
				require.Greater(t, refusals, 100)
			})
		})
	}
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
