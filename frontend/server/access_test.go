package server_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/node/log"
)

// browser is a client that knows the installation, and nothing else.
func (s *site) browser() *http.Client {
	s.t.Helper()
	jar, err := cookiejar.New(nil)
	require.NoError(s.t, err)
	n, err := s.Keys.Node(s.Name)
	require.NoError(s.t, err)
	roots := x509.NewCertPool()
	roots.AddCert(n.Authority)
	t := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	if s.Network != nil {
		t.DialContext = s.Network.Dial
	}
	s.t.Cleanup(t.CloseIdleConnections)
	return &http.Client{Jar: jar, Transport: t}
}

// ask sends a request as a page does, and gives status and body.
func (s *site) ask(b *http.Client, method, path, body string, headers ...string) (int, string, http.Header) {
	s.t.Helper()
	r, err := http.NewRequest(method, "https://"+s.Address+path, strings.NewReader(body))
	require.NoError(s.t, err)
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	a, err := b.Do(r)
	require.NoError(s.t, err)
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	require.NoError(s.t, err)
	return a.StatusCode, string(text), a.Header
}

// read returns the body of a GET that must succeed.
func (s *site) read(b *http.Client, path string, headers ...string) string {
	s.t.Helper()
	status, text, _ := s.ask(b, http.MethodGet, path, "", headers...)
	require.Equal(s.t, http.StatusOK, status, text)
	return text
}

func (s *site) login(user, password string) (*http.Client, int) {
	s.t.Helper()
	b := s.browser()
	return b, s.send(b, http.MethodPost, "/v1/login", v1.Login{User: user, Password: password})
}

func TestLogin(t *testing.T) {
	s := newSite(t)
	b, status := s.login("oli", s.Passwords["oli"])
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, s.read(b, "/v1/session"), `"role":"operate"`)
	require.Equal(t, http.StatusUnauthorized, s.statusOf(b, http.MethodPost, "/v1/vms/demo/nmi", "", "If-Match", "*", "Sec-Fetch-Site", "cross-site"), "another site's page")
	require.Equal(t, http.StatusConflict, s.statusOf(b, http.MethodPost, "/v1/vms/demo/nmi", "", "If-Match", "*", "Sec-Fetch-Site", "same-origin"), "its own, but the VM is off")
	require.Equal(t, http.StatusNoContent, s.statusOf(b, http.MethodPost, "/v1/logout", ""))
	require.Equal(t, http.StatusUnauthorized, s.statusOf(b, http.MethodGet, "/v1/session", ""))
}

func TestTheCookieIsForTheNodeAlone(t *testing.T) {
	s := newSite(t)
	_, _, h := s.ask(s.browser(), http.MethodPost, "/v1/login", `{"user":"ann","password":"`+s.Passwords["ann"]+`"}`)
	cookie := h.Get("Set-Cookie")
	for _, word := range []string{"__Host-ringo=", "Path=/", "HttpOnly", "Secure", "SameSite=Strict"} {
		require.Contains(t, cookie, word)
	}
}

func TestWrongPasswords(t *testing.T) {
	s := newSite(t)
	for range 10 {
		_, status := s.login("ann", "wrong")
		require.Equal(t, http.StatusUnauthorized, status)
	}
	_, status := s.login("ann", s.Passwords["ann"])
	require.Equal(t, http.StatusTooManyRequests, status, "also the right one has to wait")
	_, err := client.Get[v1.Node](t.Context(), s.As("ann"), "/v1/node")
	require.NoError(t, err, "a certificate does not")
}

func TestNoLogins(t *testing.T) {
	s := newSite(t)
	for _, body := range []string{"", "{", `{"user":1}`, "[]", strings.Repeat(" ", 2000) + "{}"} {
		require.Contains(t, []int{http.StatusBadRequest, http.StatusUnsupportedMediaType}, s.statusOf(s.browser(), http.MethodPost, "/v1/login", body), body)
	}
	require.Equal(t, http.StatusForbidden, s.statusOf(s.browser(), http.MethodPost, "/v1/login", "{}", "Origin", "https://elsewhere.example"))
	require.Equal(t, http.StatusMethodNotAllowed, s.statusOf(s.browser(), http.MethodGet, "/v1/login", ""))
}

// description is what a program gets to know of the API.
type description struct {
	Paths map[string]map[string]struct {
		OperationID string `json:"operationId"`
		Role        string `json:"x-ringo-role"`
	}
}

func (s *site) description() (d description) {
	s.t.Helper()
	text := s.read(s.browser(), "/v1/openapi.json")
	require.NoError(s.t, json.Unmarshal([]byte(text), &d))
	return d
}

// allRoles lists the users' roles, and the role that only tokens have.
var allRoles = append(keys.Roles(), v1.RoleExport)

// TestEveryOperationHasItsRole goes through the description: strangers get nothing,
// and who has less than the role that it names is refused.
func TestEveryOperationHasItsRole(t *testing.T) {
	s := newSite(t)
	users := map[string]*http.Client{}
	for _, u := range []string{"vic", "oli"} {
		var status int
		users[u], status = s.login(u, s.Passwords[u])
		require.Equal(t, http.StatusOK, status)
	}
	stranger, count := s.browser(), 0
	paths := s.description().Paths
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		for method, op := range paths[path] {
			if op.OperationID == "login" || strings.HasPrefix(path, "/v1/login/") {
				continue
			}
			count++
			target := strings.NewReplacer("{name}", "demo", "{pool}", "main", "{volume}", "x", "{id}", "x").Replace(path)
			method = strings.ToUpper(method)
			require.Contains(t, allRoles, op.Role, target)
			require.Equal(t, http.StatusUnauthorized, s.statusOf(stranger, method, target, ""), "%s %s", method, target)
			for user, role := range map[string]string{"vic": v1.RoleView, "oli": v1.RoleOperate} {
				if !keys.Allows(role, op.Role) {
					require.Equal(t, http.StatusForbidden, s.statusOf(users[user], method, target, ""), "%s %s by %s", method, target, user)
				}
			}
		}
	}
	require.Greater(t, count, 35)
}

func TestWhatNeedsNoLogin(t *testing.T) {
	s := newSite(t)
	text := s.read(s.browser(), "/healthz")
	require.Equal(t, "ok\n", text)
	for _, path := range []string{"/", "/index.html", "/v2/node", "//v1/vms", "/v1", "/metrics/"} {
		require.Equal(t, http.StatusNotFound, s.statusOf(s.browser(), http.MethodGet, path, ""), path)
	}
	require.Equal(t, http.StatusMethodNotAllowed, s.statusOf(s.browser(), http.MethodPost, "/", ""))
}

func TestTokens(t *testing.T) {
	s := newSite(t)
	var made v1.Token
	c := s.As("oli")
	require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/tokens", "", v1.NewToken{Role: v1.RoleView}, &made))
	refused(t, http.StatusForbidden, c.Do(t.Context(), http.MethodPost, "/v1/tokens", "", v1.NewToken{Role: v1.RoleAdminister}, nil))
	require.Contains(t, s.read(s.browser(), "/v1/session", "Authorization", "Bearer "+made.Token), `"role":"view"`)
	require.Equal(t, http.StatusForbidden, s.statusOf(s.browser(), http.MethodPost, "/v1/tokens", "{}", "Authorization", "Bearer "+made.Token), "a token makes no tokens")
	require.Equal(t, http.StatusUnauthorized, s.statusOf(s.browser(), http.MethodGet, "/v1/session", "", "Authorization", "Bearer "+made.Token+"x"))
}

func TestCertificates(t *testing.T) {
	s := newSite(t)
	who := fetch[v1.Session](t, s.As("ann"), "/v1/session")
	require.Equal(t, v1.Session{User: "ann", Role: v1.RoleAdminister, By: "certificate"}, who)

	// Somebody else's installation has an ann too.
	other, err := keys.Create(filepath.Join(t.TempDir(), "other"))
	require.NoError(t, err)
	_, err = other.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	require.NoError(t, other.WriteUser("ann", other.Path))
	_, err = client.Get[v1.Session](t.Context(), s.From(other.Path), "/v1/session")
	require.ErrorContains(t, err, "certificate")

	require.NoError(t, s.Keys.WriteUser("ann", s.Keys.Path))
	k, err := client.Keys(s.Keys.Path)
	require.NoError(t, err)
	k.Address, k.Node = s.Address, "db"
	_, err = client.Get[v1.Session](t.Context(), client.New(k), "/v1/session")
	require.ErrorContains(t, err, "not db", "it is another node")
}

func TestOnlyTLS13(t *testing.T) {
	s := newSite(t)
	_, err := tls.Dial("tcp", s.Address, &tls.Config{MaxVersion: tls.VersionTLS12, InsecureSkipVerify: true})
	require.ErrorContains(t, err, "protocol version")
}

func TestAPanicFailsOneRequest(t *testing.T) {
	s := newSite(t, func(c *server.Config) {
		c.Page = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/bad" {
				panic("a fault\x1b[2J")
			}
			_, _ = io.Copy(w, bytes.NewReader([]byte("page")))
		})
	})
	status, text, _ := s.ask(s.browser(), http.MethodGet, "/bad", "")
	require.Equal(t, http.StatusInternalServerError, status)
	require.NotContains(t, text, "fault", "strangers do not see why")
	text = s.read(s.browser(), "/")
	require.Equal(t, "page", text)
	require.True(t, slices.ContainsFunc(s.Node.Log.Since(0), func(e log.Entry) bool {
		return strings.Contains(e.Text, "a fault?[2J") && strings.Contains(e.Text, "access_test.go")
	}), "the log has the stack")
}
