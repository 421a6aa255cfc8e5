package server_test

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
)

// clusterWithTags is a cluster in which oli is limited to the VMs whose names begin with "own". The
// names of all other VMs, and of their volumes, have the word "demo".
func clusterWithTags(t *testing.T) map[string]*site {
	all := threeMembers(t, install(t))
	a := all["a"]
	succeeds(t)(a.As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{Tags: "shop"}))
	require.NoError(t, a.As("ann").Volumes().Create(t.Context(), "main/data", mib))
	a.act("demo", v1.ActionStart)
	for name, tag := range map[string]string{"own-local": "shop", "own-on": "shop", "own-off": "shop", "demo-on": "office", "demo-off": "office"} {
		require.NoError(t, a.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 8 * mib, Kernel: "talk", Tags: []string{tag}}, nil))
		if name != "own-local" {
			require.NoError(t, a.do(http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{Apart: "group"}, nil))
		}
		if !strings.HasSuffix(name, "-off") {
			a.act(name, v1.ActionStart)
		}
	}
	require.NoError(t, a.Control.Snapshots.Take(t.Context(), "demo", v1.NewSnapshot{Name: "demo-snapshot", DisksOnly: true}, nil))
	time.Sleep(time.Minute)
	return all
}

// Every route, on every node and through every node, for the user's own VMs and for other users' VMs.
func TestTagLimitsEveryRoute(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := clusterWithTags(t)
		paths, asked := all["a"].description().Paths, 0
		for _, entry := range []string{"a", "b"} {
			s := all[entry]
			browser, _ := s.login("oli", s.Passwords["oli"])
			for _, prefix := range []string{"/v1/", "/v1/nodes/a/", "/v1/nodes/c/"} {
				for _, path := range slices.Sorted(maps.Keys(paths)) {
					for method, op := range paths[path] {
						if slices.Contains([]string{"login", "logout", "watch-events", "stop-vm", "shutdown-vm", "start-vm", "nmi-vm"}, op.OperationID) || strings.HasPrefix(path, "/v1/login/") {
							continue
						}
						vms := []string{"own-local", "own-on", "own-off", "demo", "demo-on", "demo-off", "own-on%2F..%2Fdemo"}
						if !strings.Contains(path, "{name}") {
							vms = vms[:1]
						}
						for _, vm := range vms {
							target := strings.NewReplacer("/v1/", prefix, "{name}", vm, "{pool}", "main", "{volume}", "data", "{id}", "x", "{port}", "1",
								"{snapshot}", "x", "{disk}", "0", "{drive}", "0").Replace(path)
							status, text, _ := s.ask(browser, strings.ToUpper(method), target, "", "If-Match", "*")
							asked++
							if strings.Contains(vm, "demo") {
								assert.Equal(t, http.StatusForbidden, status, "%s %s on %s", method, target, entry)
							} else {
								assert.NotContains(t, text, "demo", "%s %s on %s", method, target, entry)
							}
						}
					}
				}
			}
		}
		require.Greater(t, asked, 2000)
	})
}

// A viewer changes nothing, by any route and on any node.
func TestViewerChangesNothingByAnyRoute(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := clusterWithTags(t)
		s, asked := all["b"], 0
		paths := s.description().Paths
		browser, _ := s.login("vic", s.Passwords["vic"])
		for _, prefix := range []string{"/v1/", "/v1/nodes/a/"} {
			for path, methods := range paths {
				for method, op := range methods {
					own := strings.HasPrefix(path, "/v1/session") || strings.HasPrefix(path, "/v1/tokens") || strings.HasPrefix(path, "/v1/log")
					if own || method == "get" && !strings.HasPrefix(op.OperationID, "download-") && op.OperationID != "connect-vsock" {
						continue
					}
					target := strings.NewReplacer("/v1/", prefix, "{name}", "demo-on", "{pool}", "main", "{volume}", "data").Replace(path)
					assert.Equal(t, http.StatusForbidden, s.statusOf(browser, strings.ToUpper(method), target, "", "If-Match", "*"), "%s %s", method, target)
					asked++
				}
			}
		}
		require.Greater(t, asked, 100)
	})
}

func TestErrorsNameNoVMOfAnotherTag(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := clusterWithTags(t)["b"]
		browser, _ := s.login("oli", s.Passwords["oli"])
		for _, path := range []string{"console", "screen", "screenshot", "vsock/1"} {
			_, text, _ := s.ask(browser, http.MethodGet, "/v1/vms/own-off/"+path, "")
			require.Contains(t, text, "own-off is off", path)
		}
		for _, path := range []string{"pause", "reset", "nmi", "resume"} {
			_, text, _ := s.ask(browser, http.MethodPost, "/v1/vms/own-off/"+path, "", "If-Match", "*")
			require.NotContains(t, text, "demo", path)
		}
	})
}

func TestTagsThatWouldGetLostAreRefused(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).AddMember("a"), t}
		for _, tags := range [][]any{{""}, {","}, {"shop", ""}, {"shop,office"}, {nil}, {" "}} {
			require.Error(t, s.do(http.MethodPost, "/v1/users", map[string]any{"name": "otto", "role": v1.RoleOperate, "tags": tags}, nil), "%q", tags)
			require.Error(t, s.do(http.MethodPatch, "/v1/users/vic", map[string]any{"role": v1.RoleOperate, "tags": tags}, nil), "%q", tags)
		}
	})
}

func TestOperatorsLeaveRoomInAPool(t *testing.T) {
	for name, c := range map[string]struct {
		tags      v1.Names
		disksOnly bool
		room      int
		why       string
	}{
		"all VMs":    {"", false, mib, "almost full"},
		"tag":        {"shop", false, 4 * mib, "25 % of the pool"},
		"disks only": {"shop", true, 4 * mib, "VM has 16 already"},
	} {
		t.Run(name, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				s, ctx := &site{install(t).AddMember("a"), t}, t.Context()
				ann, oli := s.As("ann"), s.As("oli")
				succeeds(t)(ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Tags: c.tags}))
				require.NoError(t, ann.Volumes().Create(ctx, "main/data", 4*mib))
				s.tag("other", "shop")
				s.act("other", v1.ActionStart)
				s.act("demo", v1.ActionStart)
				for n := 0; ; n++ {
					if _, err := finish(t, oli)(oli.Snapshots().Take(ctx, "other", v1.NewSnapshot{Name: fmt.Sprint("s", n), DisksOnly: c.disksOnly})); err != nil {
						require.ErrorContains(t, err, c.why)
						require.Greater(t, n, 2)
						break
					}
				}
				demo := s.FindVM("demo")
				require.NoError(t, block.WriteAt(demo.Backends().Disk(0), bytes.Repeat([]byte{1}, c.room), 0))
				completes(t, ann)(ann.Snapshots().Take(ctx, "other", v1.NewSnapshot{Name: "more", DisksOnly: true}))
			})
		})
	}
}

func TestScreenshotIsAudited(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).AddMember("a"), t}
		s.AddDesktop("desk")
		browser, _ := s.login("oli", s.Passwords["oli"])
		since := time.Now()
		require.Equal(t, http.StatusOK, s.statusOf(browser, http.MethodGet, "/v1/vms/desk/screenshot", ""))
		require.Contains(t, strings.Join(s.audited(since), "\n"), "get-screenshot desk")
	})
}
