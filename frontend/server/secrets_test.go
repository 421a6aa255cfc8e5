package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestMalformedRequestsLeaveNoSecretInTheLogs(t *testing.T) {
	s := newSite(t)
	ann, _ := s.login("ann", s.Passwords["ann"])
	definition := func(cloudInit string) string {
		text, _ := json.Marshal(v1.NewSettings{Text: "name: other\nmemory: 8M\nkernel: talk\ncloud-init:\n  " + cloudInit + "\n"})
		return string(text)
	}
	for _, r := range [][3]string{
		{"PUT", "/v1/session/password", `{"password": "x", "new": "hunter2"}`},
		{"PUT", "/v1/session/password", `{"password": "hunter2"}`},
		{"PUT", "/v1/session/password", `{"password": "hunter2", "new": "long enough for sure",}`},
		{"PUT", "/v1/session/totp", `{"password": "x", "secret": "hunter2"}`},
		{"POST", "/v1/certificates", `{"key": "hunter2"}`},
		{"POST", "/v1/vms", `{"name": "x", "cloud-init": {"password": "hunter2", "pasword": ""}}`},
		{"PUT", "/v1/vms/other/text", definition("password: [hunter2]")},
		{"PUT", "/v1/vms/other/text", definition("password: 'hunter2")},
		{"PUT", "/v1/vms/other/text", definition("password: *hunter2")},
		{"PUT", "/v1/vms/other/text", definition("password: !hunter2 x: y")},
		{"PUT", "/v1/vms/other/text", definition("password:hunter2")},
		{"PUT", "/v1/vms/other/text", definition("pasword: hunter2")},
		{"PUT", "/v1/vms/other/text", definition("password: hunter2\n  user-data: hunter2\n  user: 'a b'")},
	} {
		status, text, _ := s.ask(ann, r[0], r[1], r[2], "If-Match", "*")
		require.GreaterOrEqual(t, status, http.StatusBadRequest, text)
		e := s.Node.Audit.List(v1.AuditQuery{Limit: 1})[0]
		assert.NotEmpty(t, e.Error, r[2])
		assert.NotContains(t, fmt.Sprint(e), "hunter2")
	}
	require.False(t, s.logHas("hunter2"))
}

func TestOnlyAdministratorsFindTheAuditLogInTheLog(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		s.token("ann", v1.NewToken{Name: "payroll"})
		s.Node.Log.Warnf("an ordinary line")
		for user, sees := range map[string]bool{"ann": true, "oli": false, "vic": false} {
			token := s.token(user, v1.NewToken{}).Token
			_, entries, _ := s.ask(s.browser(), http.MethodGet, "/v1/log", "", "Authorization", "Bearer "+token)
			_, report, _ := s.ask(s.browser(), http.MethodGet, "/v1/node/report?log=1", "", "Authorization", "Bearer "+token)
			var events strings.Builder
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_ = s.As(user).Events(ctx, 100, func(e client.Event) error {
				events.Write(e.Data)
				return nil
			})
			cancel()
			for _, text := range []string{entries, events.String()} {
				assert.Contains(t, text, "an ordinary line")
				assert.Equal(t, sees, strings.Contains(text, "payroll"), user)
			}
			assert.False(t, strings.Contains(report, "payroll"), "a report is made to be passed on")
		}
	})
}

func TestOwnLoginGivesNoMoreGuesses(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		for range 10 {
			_, status := s.login("vic", s.Passwords["vic"])
			require.Equal(t, http.StatusOK, status)
			s.login("ann", "guess")
		}
		_, status := s.login("ann", "guess")
		require.Equal(t, http.StatusTooManyRequests, status)
	})
}
