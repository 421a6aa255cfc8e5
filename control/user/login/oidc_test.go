package login

import (
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/outbound"
	lt "ringo/testkit/logintest"
	"ringo/testkit/memnet"
	"ringo/testkit/tier"
)

var flow = Flow{Login: "sso", Redirect: "https://node.invalid/back", State: "state", Nonce: "nonce", Verifier: strings.Repeat("v", 43)}

func sso(issuer, ca string) *bundle.Login {
	return &bundle.Login{
		Name: "sso", OIDC: issuer, Client: lt.Client, Secret: "oidc", CA: ca,
		Groups: []bundle.LoginGroup{{Name: "ops", Role: v1.RoleOperate}, {Name: "viewers", Role: v1.RoleView}},
	}
}

func TestZitadel(t *testing.T) {
	tier.Long(t)
	z := lt.StartZitadel(t, "../../../build", flow.Redirect)
	z.SetUsers(map[string][]string{"ann": {"ops"}, "bob": {"ops"}})
	m := managerOf(t, sso(z.Issuer, z.CA), nil)
	_, err := m.Test(t.Context(), "sso", "")
	require.NoError(t, err)
	origin, _ := url.Parse(z.Issuer)
	browser := outbound.Config{CA: z.CA}.Client(origin)
	next := func(a *http.Response, err error) *url.URL {
		require.NoError(t, err)
		defer a.Body.Close()
		to, err := a.Location()
		require.NoError(t, err, a.Status)
		return to
	}
	enter := func(user string) *Grant {
		to, err := m.Begin(t.Context(), flow)
		require.NoError(t, err)
		form := url.Values{"id": {next(browser.Get(to)).Query().Get("authRequestID")}, "username": {user}, "password": {lt.Password(user)}}
		code := next(browser.Get(next(browser.PostForm(z.Issuer+"login/username", form)).String())).Query().Get("code")
		g, err := m.Finish(t.Context(), flow, code)
		require.NoError(t, err)
		require.Equal(t, "sso/"+user, g.User)
		_, err = m.Finish(t.Context(), flow, code)
		require.True(t, IsDenied(err), "a code counts once: %v", err)
		return g
	}
	ann, bob := enter("ann"), enter("bob")
	require.Equal(t, v1.RoleOperate, recheck(t, ann))
	z.SetUsers(map[string][]string{"ann": {"viewers"}})
	require.Equal(t, v1.RoleView, recheck(t, ann))
	require.Contains(t, recheck(t, bob), "not any more")
	z.SetUsers(map[string][]string{"ann": nil})
	require.Equal(t, ErrNoGroup.Error(), recheck(t, ann))
}

func enterAt(t *testing.T, m *Manager, i *lt.Issuer) (*Grant, error) {
	to, err := m.Begin(t.Context(), flow)
	if err != nil {
		return nil, err
	}
	return m.Finish(t.Context(), flow, i.Authorize(to).Query().Get("code"))
}

// ann has the claims of an operator, with one more.
func ann(name string, value any) lt.Object {
	c := lt.Object{"preferred_username": "ann", "groups": []string{"ops"}}
	c[name] = value
	return c
}

func TestDirectoryTestFindsAWrongClientSecret(t *testing.T) {
	inMemory(t, "OIDC", func(t *testing.T, l net.Listener, n *memnet.Network) {
		i := lt.ServeIssuer(t, l)
		definition := sso(i.URL, i.CA)
		_, err := managerOf(t, definition, n.Dial).Test(t.Context(), "sso", "")
		require.NoError(t, err)

		definition.Secret = "wrong"
		_, err = managerOf(t, definition, n.Dial).Test(t.Context(), "sso", "")
		require.ErrorContains(t, err, "refuses the client's ID or secret")
	})
}

func TestRefusedOIDCLogins(t *testing.T) {
	usual := ann("", nil)
	for want, b := range map[string]lt.Behavior{
		"failed to verify signature":   {Claims: usual, WrongKey: true},
		"different provider":           {Claims: ann("iss", "https://other.invalid")},
		"expected audience":            {Claims: ann("aud", "other")},
		"for another client":           {Claims: ann("azp", "other")},
		"expired":                      {Claims: ann("exp", 1)},
		"of another login":             {Claims: ann("nonce", "other")},
		"no such user":                 {Claims: ann("sub", "")},
		"in no group":                  {Claims: ann("groups", []string{"Ops"})},
		"so many groups":               {Claims: lt.Object{"_claim_names": lt.Object{"groups": "src1"}, "_claim_sources": lt.Object{"src1": lt.Object{"endpoint": "https://graph.invalid"}}}},
		"printable":                    {Claims: ann("preferred_username", "ann\nresult=done")},
		"no refresh token":             {Claims: usual, Tokens: lt.Object{"refresh_token": ""}},
		"its ID token":                 {Claims: usual, Tokens: lt.Object{"id_token": ""}},
		"is not the configured server": {Claims: usual, Discovery: lt.Object{"token_endpoint": "http://127.0.0.99:636/token"}},
		"is no https":                  {Claims: usual, Discovery: lt.Object{"authorization_endpoint": "javascript:0"}},
		"302":                          {Handler: http.RedirectHandler("/elsewhere", http.StatusFound).ServeHTTP},
		"directory sso":                {Handler: func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }},
		"too large": {Handler: func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, strings.Repeat(" ", 2*maxAnswer))
		}},
	} {
		inMemory(t, want, func(t *testing.T, l net.Listener, n *memnet.Network) {
			i, began := lt.ServeIssuer(t, l), time.Now()
			i.Set(b)
			_, err := enterAt(t, managerOf(t, sso(i.URL, i.CA), n.Dial), i)
			require.ErrorContains(t, err, want)
			require.LessOrEqual(t, time.Since(began), timeout)
		})
	}
}

func TestRefreshes(t *testing.T) {
	for name, c := range map[string]struct {
		later lt.Behavior
		want  string
	}{
		"demoted":       {lt.Behavior{Claims: ann("groups", "viewers")}, v1.RoleView},
		"removed":       {lt.Behavior{}, "not any more"},
		"other subject": {lt.Behavior{Claims: ann("sub", "2")}, ErrNoUser.Error()},
		"no claims":     {lt.Behavior{Claims: ann("", nil), Tokens: lt.Object{"id_token": ""}}, ErrNoGroup.Error()},
		"down":          {lt.Behavior{Handler: http.NotFound}, v1.RoleOperate},
	} {
		inMemory(t, name, func(t *testing.T, l net.Listener, n *memnet.Network) {
			i := lt.ServeIssuer(t, l)
			i.Set(lt.Behavior{Claims: ann("", nil)})
			g, err := enterAt(t, managerOf(t, sso(i.URL, i.CA), n.Dial), i)
			require.NoError(t, err)
			for range 3 { // each refresh token counts once
				time.Sleep(Lifetime - time.Second)
				require.Equal(t, v1.RoleOperate, recheck(t, g))
			}
			i.Set(c.later)
			require.Contains(t, recheck(t, g), c.want)
		})
	}
}

func TestClaimPaths(t *testing.T) {
	c := claims{"realm_access": map[string]any{"roles": []any{"a", 1}}, "https://example.org/groups": "b"}
	require.Equal(t, []string{"a"}, c.strings("realm_access.roles"))
	require.Equal(t, []string{"b"}, c.strings("https://example.org/groups"))
	require.Empty(t, c.strings("realm_access"))
}
