package login

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	lt "ringo/testkit/logintest"
	"ringo/testkit/memnet"
)

func TestAuthorizationRequest(t *testing.T) {
	for want, listed := range map[string][]string{
		"openid profile email offline_access": nil, "openid email": {"openid", "email", "phone"},
		"openid profile offline_access groups": {"groups", "offline_access", "profile"},
		"openid profile email":                 {"openid", "offline"},
	} {
		inMemory(t, want, func(t *testing.T, l net.Listener, n *memnet.Network) {
			i := lt.ServeIssuer(t, l)
			i.Set(lt.Behavior{Discovery: lt.Object{"scopes_supported": listed}})
			d := sso(i.URL, i.CA)
			d.Parameters = []string{"prompt=login consent", "access_type=offline"}
			to, err := managerOf(t, d, n.Dial).Begin(t.Context(), flow)
			require.NoError(t, err)
			u, _ := url.Parse(to)
			q := u.Query()
			require.Equal(t, []string{want, "login consent", "offline"}, []string{q.Get("scope"), q.Get("prompt"), q.Get("access_type")})
		})
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	for want, b := range map[string]lt.Behavior{
		"prompt=consent":                    {Claims: ann("", nil), Tokens: lt.Object{"refresh_token": ""}},
		`the claim "groups" has ["/ops"]`:   {Claims: ann("groups", []string{"/ops"})},
		`the claim "groups" has ["admins"]`: {Claims: ann("groups", lt.Object{"admins": lt.Object{"1": "example.org"}, "ops": false})},
		`the claim "groups" has no names`:   {Claims: ann("groups", []string{})},
		`"groups" is missing; .*"roles"`:    {Claims: lt.Object{"roles": "ops"}},
	} {
		inMemory(t, want, func(t *testing.T, l net.Listener, n *memnet.Network) {
			i := lt.ServeIssuer(t, l)
			i.Set(b)
			_, err := enterAt(t, managerOf(t, sso(i.URL, i.CA), n.Dial), i)
			require.True(t, IsDenied(err), err)
			require.Regexp(t, strings.ReplaceAll(want, "[", `\[`), err.Error())
		})
	}
}

func answer(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, `{"error": "`+code+`"}`)
}

// Dex answers 500 for a disabled user, and invalid_request for a token that it does not know.
func TestRenewalsAtDex(t *testing.T) {
	inMemory(t, "Dex", func(t *testing.T, l net.Listener, n *memnet.Network) {
		i := lt.ServeIssuer(t, l)
		i.Set(lt.Behavior{Claims: ann("", nil)})
		m := managerOf(t, sso(i.URL, i.CA), n.Dial)
		g, err := enterAt(t, m, i)
		require.NoError(t, err)
		statuses := make(chan int, 3)
		i.Set(lt.Behavior{Handler: func(w http.ResponseWriter, _ *http.Request) {
			status := <-statuses
			answer(w, status, map[int]string{400: "invalid_request", 500: "server_error"}[status])
		}})
		for _, c := range []struct {
			answers []int
			want    string
			fails   bool
		}{{[]int{500, 500}, v1.RoleOperate, true}, {[]int{500, 400}, v1.RoleOperate, false}, {[]int{400}, "not any more", false}} {
			for _, status := range c.answers {
				statuses <- status
			}
			require.Contains(t, recheck(t, g), c.want)
			require.Equal(t, c.fails, m.Problem("sso") != "", c.answers)
		}
	})
}

func TestProblemsAreNoticedAndClearedWithoutLogins(t *testing.T) {
	inMemory(t, "LDAP", func(t *testing.T, l net.Listener, n *memnet.Network) {
		dc := lt.ServeController(t, l)
		m := managerOf(t, corp(dc.CA, "ldaps://127.0.0.99"), n.Dial)
		go m.Run(t.Context())
		dc.Fail(lt.Hang)
		time.Sleep(idleTime + 2*probeTime)
		require.Contains(t, m.Problem("corp"), "has not answered")
		dc.Fail(nil)
		time.Sleep(probeTime + timeout)
		require.Empty(t, m.Problem("corp"))
	})
	inMemory(t, "wrong secret of OIDC", func(t *testing.T, l net.Listener, n *memnet.Network) {
		i := lt.ServeIssuer(t, l)
		i.Set(lt.Behavior{Claims: ann("", nil)})
		d := sso(i.URL, i.CA)
		d.Secret = "wrong"
		m := managerOf(t, d, n.Dial)
		_, err := enterAt(t, m, i)
		require.Error(t, err)
		for _, secret := range []string{"wrong", "oidc"} {
			d.Secret = secret
			ctx, cancel := context.WithTimeout(t.Context(), probeTime+timeout)
			m.Run(ctx)
			cancel()
			require.Equal(t, secret == "wrong", m.Problem("sso") != "", m.Problem("sso"))
		}
	})
}
