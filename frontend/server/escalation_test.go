package server_test

import (
	"encoding/json"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
)

// send is ask with a body that is encoded, and returns the status.
func (s *site) send(b *http.Client, method, path string, body any, headers ...string) int {
	text, err := json.Marshal(body)
	require.NoError(s.t, err)
	return s.statusOf(b, method, path, string(text), headers...)
}

// What a token made would outlast its revocation.
func TestTokenMakesNoCredentials(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		mighty, weak := s.token("ann", v1.NewToken{Name: "mighty"}), s.token("ann", v1.NewToken{Name: "weak", Role: v1.RoleView})
		with := func(token v1.Token, method, path string, body any) int {
			return s.send(s.browser(), method, path, body, "Authorization", "Bearer "+token.Token)
		}
		require.Equal(t, http.StatusForbidden, with(mighty, http.MethodPost, "/v1/users", v1.NewUser{Name: "spare", Role: v1.RoleAdminister}))
		require.Equal(t, http.StatusForbidden, with(mighty, http.MethodPatch, "/v1/users/oli", v1.UserChange{NewPassword: true}))
		require.Equal(t, http.StatusForbidden, with(mighty, http.MethodPut, "/v1/session/password", v1.PasswordChange{Password: s.Passwords["ann"], New: "chosen by a token"}))
		require.Equal(t, http.StatusForbidden, with(weak, http.MethodDelete, "/v1/tokens/"+mighty.ID, nil))
		require.Equal(t, http.StatusOK, with(mighty, http.MethodDelete, "/v1/tokens/"+weak.ID, nil))
	})
}

func TestSessionAloneReplacesNoCredentials(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		browser, _ := s.login("vic", s.Passwords["vic"])
		require.Equal(t, http.StatusForbidden, s.send(browser, http.MethodPut, "/v1/session/password", v1.PasswordChange{Password: "a guess", New: "chosen without the old one"}))
		for _, want := range []int{http.StatusOK, http.StatusConflict} { // the password does not replace the second factor
			secret, _ := keys.NewTOTP("vic")
			require.Equal(t, want, s.send(browser, http.MethodPut, "/v1/session/totp", v1.TOTPChange{Password: s.Passwords["vic"], Secret: secret, Code: keys.TOTPCode(secret, time.Now())}))
		}
	})
}

func TestOnlyAnAdministratorReachesANodeByItsAddress(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		a, b := &site{i.AddMember("a"), t}, i.AddMember("b")
		for user, want := range map[string]int{"ann": http.StatusOK, "oli": http.StatusForbidden} {
			require.Equal(t, want, a.status(a.token(user, v1.NewToken{}).Token, "/v1/nodes/@"+b.Address+"/vms"), user)
		}
	})
}

// The node that answers cannot hear of the removal in time: the forwarding one has no second connection to it.
func TestForwardingNodeEndsWhatARemovedUserHasBegun(t *testing.T) {
	for _, what := range []string{"body", "console"} {
		t.Run(what, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				var cut atomic.Bool
				all := threeMembers(t, install(t), failDials(&cut))
				b, c := all["b"], all["c"] // not the leader, which keeps connections for alerts
				browser, _ := b.login("oli", b.Passwords["oli"])
				time.Sleep(untilDisconnected)
				remove := func() {
					cut.Store(true)
					done, err := b.As("ann").Access().RemoveUser(t.Context(), "oli")
					require.NoError(t, err)
					require.Len(t, done.Warnings, 2)
				}
				if what == "console" {
					ends(t, b.As("oli").On("c"), "other", remove)
					return
				}
				b.withLateBody(browser, http.MethodPost, "/v1/nodes/c/vms/other/snapshots", v1.NewSnapshot{Name: "late"}, remove)
				time.Sleep(time.Second)
				taken, err := c.Control.Snapshots.List("other")
				require.NoError(t, err)
				require.Empty(t, taken)
			})
		})
	}
}

// bearer adds a token to each request.
type bearer struct {
	http.RoundTripper
	token string
}

func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Header.Set("Authorization", "Bearer "+b.token)
	return b.RoundTripper.RoundTrip(r)
}

func TestLateDirectoryNeedsTheSecretOfItsHead(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		thief := &http.Client{Transport: bearer{s.browser().Transport, s.Keys.SystemToken()}}
		admin, _ := s.login("ann", s.Passwords["ann"])
		status, text := s.withLateBody(thief, http.MethodPost, "/v1/directory", keys.Exchange{}, func() {
			require.NoError(t, s.Keys.BeginAuthority())
			for range 3 { // trust, switch, drop
				_, text, _ := s.ask(admin, http.MethodGet, "/v1/keys", "")
				var has []v1.NodeKeys
				require.NoError(t, json.Unmarshal([]byte(text), &has))
				update, err := s.Keys.Update(has[0])
				require.NoError(t, err)
				require.Equal(t, http.StatusOK, s.send(admin, http.MethodPut, "/v1/keys/a", update))
				require.NoError(t, s.Keys.Advance())
			}
		})
		require.Equal(t, http.StatusForbidden, status, text)
	})
}
