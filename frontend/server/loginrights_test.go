package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	lt "ringo/testkit/logintest"
	"ringo/testkit/tier"
)

func TestDirectoryNamesakeSeesNoTasksBeyondItsTags(t *testing.T) {
	tier.Long(t)
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, false)
		dc := r.addCorp()
		dc.Set("ann", memberOf("admins"))
		first, _ := r.login("corp/ann", lt.Password("ann"))
		require.Equal(t, http.StatusAccepted, r.statusOf(first, http.MethodPost, "/v1/vms/other/clone", `{"name": "payroll"}`, "If-Match", "*"))
		time.Sleep(time.Second)

		successor := memberOf("shop")
		successor.GUID = "2"
		dc.Set("ann", successor)
		second, _ := r.login("corp/ann", lt.Password("ann"))
		for _, path := range []string{"/v1/tasks", "/v1/tasks?all=true"} {
			text := r.read(second, path)
			require.NotContains(t, text, "payroll")
		}
		r.tag("other", "shop")
		_, text, _ := r.ask(second, http.MethodGet, "/v1/tasks", "")
		require.Contains(t, text, "payroll")
	})
}

// An empty list would be stored as none, which stands for all VMs.
func TestGroupWithEmptyTagsIsRefused(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		group := map[string]any{"name": "ops", "role": v1.RoleOperate, "tags": []string{}}
		err := newRig(t, false).do(http.MethodPut, "/v1/logins/sso", map[string]any{"oidc": "https://id.invalid", "client": "ringo", "groups": []any{group}}, nil)
		require.ErrorContains(t, err, "tags")
	})
}
