package server_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server"
)

// status returns the HTTP status of a GET with a token.
func (s *site) status(token, path string) int {
	return s.statusOf(s.browser(), http.MethodGet, path, "", "Authorization", "Bearer "+token)
}

func (s *site) token(user string, n v1.NewToken) v1.Token {
	t, err := s.As(user).Node().NewToken(s.t.Context(), n)
	require.NoError(s.t, err)
	return t
}

// succeeds is for a change that all nodes store.
func succeeds(t testing.TB) func(v1.AccessChange, error) v1.AccessChange {
	return func(done v1.AccessChange, err error) v1.AccessChange {
		t.Helper()
		require.NoError(t, err)
		require.Empty(t, done.Warnings)
		return done
	}
}

// ends fails unless a console is closed at once.
func ends(t *testing.T, c *client.Client, vm string, cause func()) {
	socket, err := c.Console(t.Context(), vm, 0, true)
	require.NoError(t, err)
	defer socket.CloseNow()
	cause()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	for err == nil {
		_, _, err = socket.Read(ctx)
	}
	require.NoError(t, ctx.Err(), "the console is still open")
}

func TestRemovedUserIsOutOnAllNodes(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := threeMembers(t, install(t))
		a, c := all["a"], all["c"]
		certificate, token := c.As("oli"), c.token("oli", v1.NewToken{})
		browser, _ := c.login("oli", c.Passwords["oli"])
		ends(t, certificate, "other", func() { succeeds(t)(a.As("ann").Access().RemoveUser(t.Context(), "oli")) })

		// Nothing of the removed user holds for a new one of the name.
		added := succeeds(t)(a.As("ann").Access().AddUser(t.Context(), v1.NewUser{Name: "oli", Role: v1.RoleAdminister}))
		_, err := certificate.VMs().List(t.Context())
		refused(t, http.StatusUnauthorized, err)
		require.Equal(t, http.StatusUnauthorized, c.status(token.Token, "/v1/vms"))
		require.Equal(t, http.StatusUnauthorized, c.statusOf(browser, http.MethodGet, "/v1/vms", ""))
		_, status := c.login("oli", c.Passwords["oli"])
		require.Equal(t, http.StatusUnauthorized, status)

		browser, status = c.login("oli", added.Password)
		require.Equal(t, http.StatusOK, status)
		require.Equal(t, http.StatusOK, c.statusOf(browser, http.MethodGet, "/v1/nodes/b/users", ""))
		succeeds(t)(all["b"].As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{Role: v1.RoleView}))
		require.Equal(t, http.StatusForbidden, c.statusOf(browser, http.MethodGet, "/v1/users", ""), "the open session has the new role")

		_, err = a.As("ann").Access().RemoveUser(t.Context(), "ann")
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "only administrator")
	})
}

// untilDisconnected is a time after their start at which followers have no connection to each other's API. They compare
// their tables each minute, and close a connection that was idle for 30 s.
const untilDisconnected = 100 * time.Second

// failDials lets no node open a connection to another's API while cut is set. The leader a keeps its
// connections, by which it asks for problems.
func failDials(cut *atomic.Bool) func(*server.Config) {
	return func(c *server.Config) {
		dial := c.Dial
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if cut.Load() {
				return nil, errors.New("no route")
			}
			return dial(ctx, network, address)
		}
	}
}

func TestNodeThatWasCutOffCatchesUp(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		var cut atomic.Bool
		all := threeMembers(t, install(t), failDials(&cut))
		token := all["c"].token("oli", v1.NewToken{})
		time.Sleep(untilDisconnected)
		cut.Store(true)
		done, err := all["b"].As("ann").Access().RemoveUser(t.Context(), "oli")
		require.NoError(t, err)
		require.Len(t, done.Warnings, 2)
		require.Contains(t, done.Warnings[1], "node c gets the change as soon as it answers")
		require.Equal(t, http.StatusUnauthorized, all["b"].status(token.Token, "/v1/vms"))
		// A change on the other side of the cut does not bring the user back.
		_, err = all["c"].As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{Role: v1.RoleAdminister})
		require.NoError(t, err)
		cut.Store(false)
		time.Sleep(5 * time.Second)
		for _, s := range all {
			require.Equal(t, http.StatusUnauthorized, s.status(token.Token, "/v1/vms"))
		}
	})
}

// TestForwardedConsoleOfRemovedUserEnds although the VM's node has not heard of the removal.
func TestForwardedConsoleOfRemovedUserEnds(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		var cut atomic.Bool
		all := threeMembers(t, install(t), failDials(&cut))
		time.Sleep(untilDisconnected)
		ends(t, all["b"].As("oli").On("c"), "other", func() {
			cut.Store(true)
			_, err := all["b"].As("ann").Access().RemoveUser(t.Context(), "oli")
			require.NoError(t, err)
		})
	})
}

func TestTokensAreRevokedSingly(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := threeMembers(t, install(t))
		a, b := all["a"], all["b"]
		first, second := a.token("oli", v1.NewToken{Name: "backup"}), a.token("oli", v1.NewToken{Name: "ci"})
		monitor := a.token("vic", v1.NewToken{Role: v1.RoleMonitor})
		_, err := a.As("oli").Node().NewToken(t.Context(), v1.NewToken{Name: "ci"})
		refused(t, http.StatusConflict, err)
		for user, want := range map[string]int{"ann": 3, "oli": 2, "vic": 1} {
			listed, err := b.As(user).Access().Tokens(t.Context())
			require.NoError(t, err)
			require.Len(t, listed, want)
		}
		_, err = b.As("vic").Access().RevokeToken(t.Context(), first.ID)
		refused(t, http.StatusNotFound, err)
		succeeds(t)(b.As("oli").Access().RevokeToken(t.Context(), first.ID))
		require.Equal(t, http.StatusUnauthorized, a.status(first.Token, "/v1/vms"))
		require.Equal(t, http.StatusOK, a.status(second.Token, "/v1/vms"))
		require.NotEqual(t, first.Token, a.token("oli", v1.NewToken{Name: "backup"}).Token)

		for path, want := range map[string]int{"/metrics": 200, "/v1/health": 200, "/v1/nodes/b/health": 200, "/v1/vms": 403, "/v1/node": 403, "/v1/events": 403} {
			require.Equal(t, want, a.status(monitor.Token, path), path)
		}
		succeeds(t)(a.As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{NewPassword: true}))
		listed, err := b.As("oli").Access().Tokens(t.Context())
		require.NoError(t, err)
		require.Empty(t, listed)
	})
}

// tag gives a VM without disks other tags.
func (s *site) tag(vm, tags string) {
	text := fmt.Sprintf("{name: %s, memory: 8M, kernel: talk, tags: [%s]}", vm, tags)
	require.NoError(s.t, s.As("ann").VMs().SetText(s.t.Context(), vm, client.Any, text))
}

func TestRoleThatIsLimitedByATag(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a := threeMembers(t, install(t))["a"]
		a.tag("other", "shop")
		a.act("other", v1.ActionStart)
		_, err := a.As("ann").Access().ChangeUser(t.Context(), "ann", v1.UserChange{Tags: "shop"})
		refused(t, http.StatusUnprocessableEntity, err)
		succeeds(t)(a.As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{Tags: "shop"}))
		browser, _ := a.login("oli", a.Passwords["oli"])

		// No operation does anything to the VM "demo", or names it.
		paths := a.description().Paths
		for _, path := range slices.Sorted(maps.Keys(paths)) {
			for method, op := range paths[path] {
				if slices.Contains([]string{"login", "logout", "watch-events"}, op.OperationID) || strings.HasPrefix(path, "/v1/login/") {
					continue
				}
				target := strings.NewReplacer("{name}", "demo", "{pool}", "main", "{volume}", "data", "{id}", "x").Replace(path)
				status, text, _ := a.ask(browser, strings.ToUpper(method), target, "")
				if strings.Contains(target, "demo") {
					require.Equal(t, http.StatusForbidden, status, "%s %s", method, target)
				} else {
					require.NotContains(t, text, "demo", "%s %s", method, target)
				}
			}
		}
		oli := a.As("oli")
		c, err := oli.Cluster().Get(t.Context())
		require.NoError(t, err)
		require.Len(t, c.VMs, 1)
		require.Len(t, a.Cluster(t).VMs, 6, "other users still see all")

		var events strings.Builder
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		_ = oli.Events(ctx, 100, func(e client.Event) error {
			fmt.Fprintf(&events, "%s %s\n", e.Name, e.Data)
			return nil
		})
		require.Contains(t, events.String(), `vm {"name":"other"`)
		require.NotContains(t, events.String(), "demo")

		_, err = oli.VMs().Act(t.Context(), "other", client.Any, v1.ActionPause)
		require.NoError(t, err)
		ends(t, oli, "other", func() { a.tag("other", "office") })
	})
}

func TestAnAdministratorResetsALostAuthenticator(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		vic, password := s.As("vic"), s.Passwords["vic"]
		var x v1.TOTPSecret
		require.NoError(t, vic.Do(t.Context(), http.MethodPost, "/v1/session/totp", "", nil, &x))
		enrol := v1.TOTPChange{Password: password, Secret: x.Secret, Code: keys.TOTPCode(x.Secret, time.Now())}
		require.NoError(t, vic.Do(t.Context(), http.MethodPut, "/v1/session/totp", "", enrol, nil))
		reset := v1.UserChange{ResetTOTP: true}
		refused(t, http.StatusForbidden, vic.Do(t.Context(), http.MethodPatch, "/v1/users/vic", "", reset, nil))
		_, status := s.login("vic", password)
		require.Equal(t, http.StatusUnauthorized, status)

		require.NoError(t, s.As("ann").Do(t.Context(), http.MethodPatch, "/v1/users/vic", "", reset, nil))
		time.Sleep(time.Minute)
		_, status = s.login("vic", password)
		require.Equal(t, http.StatusOK, status)
	})
}

func TestLoginWithOneTimeCodes(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		vic, password := s.As("vic"), s.Passwords["vic"]
		var x v1.TOTPSecret
		require.NoError(t, vic.Do(t.Context(), http.MethodPost, "/v1/session/totp", "", nil, &x))
		set := func(c v1.TOTPChange) error {
			return vic.Do(t.Context(), http.MethodPut, "/v1/session/totp", "", c, nil)
		}
		code := func() string { return keys.TOTPCode(x.Secret, time.Now()) }
		login := func(code string) (int, http.Header) {
			text, _ := json.Marshal(v1.Login{User: "vic", Password: password, Code: code})
			status, _, header := s.ask(s.browser(), http.MethodPost, "/v1/login", string(text), "Content-Type", "application/json")
			return status, header
		}
		refused(t, http.StatusForbidden, set(v1.TOTPChange{Password: "wrong", Secret: x.Secret, Code: code()}))
		refused(t, http.StatusForbidden, set(v1.TOTPChange{Password: password, Secret: "short", Code: ""}))
		time.Sleep(time.Minute)
		require.NoError(t, set(v1.TOTPChange{Password: password, Secret: x.Secret, Code: code()}))

		status, header := login("")
		require.Equal(t, http.StatusUnauthorized, status)
		require.NotEmpty(t, header.Get(v1.CodeHeader))
		time.Sleep(time.Minute)
		for _, want := range []int{http.StatusOK, http.StatusUnauthorized} { // a code counts once
			status, _ = login(code())
			require.Equal(t, want, status)
		}
		login("000000")
		status, _ = login("000001")
		require.Equal(t, http.StatusTooManyRequests, status)

		time.Sleep(time.Hour)
		refused(t, http.StatusForbidden, set(v1.TOTPChange{Password: password}))
		require.NoError(t, set(v1.TOTPChange{Password: password, Code: code()}))
		browser, status := s.login("vic", password)
		require.Equal(t, http.StatusOK, status)

		require.NoError(t, vic.Do(t.Context(), http.MethodPut, "/v1/session/password", "", v1.PasswordChange{Password: password, New: "one that I chose"}, nil))
		require.Equal(t, http.StatusUnauthorized, s.statusOf(browser, http.MethodGet, "/v1/vms", ""))
		_, status = s.login("vic", "one that I chose")
		require.Equal(t, http.StatusOK, status)
	})
}

func TestOwnCertificate(t *testing.T) {
	s := newSite(t)
	authority, err := keys.NewAuthority()
	require.NoError(t, err)
	pair, err := keys.Sign(authority, &x509.Certificate{DNSNames: []string{"ringo.example.org", s.Name}})
	require.NoError(t, err)
	pem, err := pair.Encode()
	require.NoError(t, err)
	access := s.As("ann").Access()
	_, err = access.SetCertificate(t.Context(), string(keys.EncodeCertificate(authority.Certificate))+string(pem))
	require.Contains(t, refused(t, http.StatusUnprocessableEntity, err).Found, "comes first")
	_, err = access.SetCertificate(t.Context(), "\ufeff"+strings.ReplaceAll(string(pem), "\n", "\r\n"))
	require.NoError(t, err)

	roots := x509.NewCertPool()
	roots.AddCert(authority.Certificate)
	browse := func(host string) error {
		c, err := tls.Dial("tcp", s.Address, &tls.Config{RootCAs: roots, ServerName: host, NextProtos: []string{"h2", "http/1.1"}})
		if err == nil {
			_ = c.Close()
		}
		return err
	}
	require.NoError(t, browse("ringo.example.org"))
	require.NoError(t, browse(s.Name))
	listed, err := s.As("vic").Access().Certificates(t.Context()) // a new connection of ringoctl
	require.NoError(t, err)
	require.Equal(t, []string{"ringo.example.org", s.Name}, listed[0].Hosts)
	_, err = access.RemoveCertificate(t.Context(), listed[0].Name)
	require.NoError(t, err)
	require.Error(t, browse("ringo.example.org"))
}

func TestTokensWithoutEndWriteLittle(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).AddMember("a"), t}
		first, vic := s.token("vic", v1.NewToken{}), s.As("vic")
		for range 2 * keys.MaxUnnamedTokens {
			time.Sleep(time.Second)
			token, err := vic.Node().NewToken(t.Context(), v1.NewToken{})
			require.NoError(t, err)
			require.Equal(t, http.StatusOK, s.status(token.Token, "/v1/vms"))
		}
		listed, err := vic.Access().Tokens(t.Context())
		require.NoError(t, err)
		require.Equal(t, first.ID, listed[len(listed)-1].ID, "later ones were not stored")
	})
}
