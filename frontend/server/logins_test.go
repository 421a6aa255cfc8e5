package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	lt "ringo/testkit/logintest"
	"ringo/testkit/tier"
)

func memberOf(group string) lt.Account {
	return lt.Account{GUID: "1", Control: "512", Groups: []string{lt.GroupDN(group)}}
}

// addCorp defines a directory in which ann, as the local administrator is called, is an operator.
func (s *site) addCorp() *lt.Controller {
	dc, c := lt.ServeController(s.t, s.Network.Listen("127.0.0.99:636")), s.As("ann")
	dc.Set("ann", memberOf("ops"))
	_, err := c.Secrets().Set(s.t.Context(), "ldap", lt.ReaderPassword)
	require.NoError(s.t, err)
	_, err = c.Logins().Set(s.t.Context(), "corp", v1.Directory{
		LDAP: []string{"ldaps://127.0.0.99"}, Base: lt.Base, User: lt.Reader, Secret: "ldap", CA: dc.CA,
		Groups: []v1.DirectoryGroup{
			{Name: lt.GroupDN("admins"), Role: v1.RoleAdminister}, {Name: lt.GroupDN("ops"), Role: v1.RoleOperate},
			{Name: lt.GroupDN("shop"), Role: v1.RoleOperate, Tags: []string{"shop"}},
		},
	})
	require.NoError(s.t, err)
	time.Sleep(time.Second)
	return dc
}

func (s *site) statusOf(b *http.Client, method, path, body string, headers ...string) int {
	status, _, _ := s.ask(b, method, path, body, headers...)
	return status
}

func (s *site) auditText() string {
	return string(fetch[json.RawMessage](s.t, s.As("ann"), "/v1/audit"))
}

// openStreams opens each kind of stream, and returns the names of those that are still open.
func (r *rig) openStreams(b *http.Client) (open func() []string) {
	ctx, cancel := context.WithCancel(r.t.Context())
	r.t.Cleanup(cancel)
	var names sync.Map
	watch := func(name string, from io.ReadCloser) {
		names.Store(name, true)
		go func() {
			defer names.Delete(name)
			defer from.Close()
			_, _ = io.Copy(io.Discard, from)
		}()
	}
	base := "https://" + r.entry.Address + r.prefix
	for _, path := range []string{"vms/other/console", "vms/other/vsock/5", "vms/desk/screen"} {
		socket, _, err := websocket.Dial(ctx, base+path, &websocket.DialOptions{HTTPClient: b})
		require.NoError(r.t, err, path)
		out, in := io.Pipe()
		go func() {
			defer in.Close()
			defer socket.CloseNow()
			for _, _, err := socket.Read(ctx); err == nil; {
				_, _, err = socket.Read(ctx)
			}
		}()
		if strings.HasSuffix(path, "screen") { // RFB's version, no security, and a shared desktop
			require.NoError(r.t, socket.Write(ctx, websocket.MessageBinary, []byte("RFB 003.008\n\x01\x01")))
		}
		watch(path, out)
	}
	guest := <-r.guests
	r.t.Cleanup(func() { _ = guest.Close() })
	q, _ := http.NewRequestWithContext(ctx, http.MethodGet, base+"events", nil)
	a, err := b.Do(q)
	require.NoError(r.t, err)
	watch("events", a.Body)
	return func() (all []string) {
		for name := range names.Range {
			all = append(all, name.(string))
		}
		return all
	}
}

func TestDirectoryUserIsOutWithinFiveMinutes(t *testing.T) {
	for way, within := range map[string]time.Duration{"hangs": 5 * time.Minute, "removed": 90 * time.Second, "other group": 90 * time.Second, "undefined": 20 * time.Second} {
		for _, proxied := range []bool{false, true} {
			t.Run(fmt.Sprint(way, "/proxied=", proxied), func(t *testing.T) {
				if way != "hangs" || proxied {
					tier.Long(t)
				}
				onFakeClock(t, func(t *testing.T) {
					r := newRig(t, proxied)
					r.start("other")
					r.AddDesktop("desk")
					dc := r.addCorp()
					b, status := r.entry.login("corp/ann", lt.Password("ann"))
					require.Equal(t, http.StatusOK, status)
					open := r.openStreams(b)
					dc.Fail(lt.Hang) // a short outage ends nothing
					time.Sleep(2 * time.Minute)
					dc.Fail(nil)
					time.Sleep(3 * time.Minute)
					require.Len(t, open(), 4)

					switch way {
					case "hangs":
						dc.Fail(lt.Hang)
					case "removed":
						dc.Set("ann", lt.Account{})
					case "other group":
						dc.Set("ann", memberOf("shop"))
					case "undefined":
						_, err := r.As("ann").Logins().Delete(t.Context(), "corp")
						require.NoError(t, err)
					}
					time.Sleep(within)
					require.Empty(t, open())
					status = r.entry.statusOf(b, http.MethodGet, r.prefix+"vms/other", "")
					if way == "other group" {
						require.Equal(t, http.StatusForbidden, status)
						r.tag("other", "shop")
						require.Equal(t, http.StatusOK, r.entry.statusOf(b, http.MethodGet, r.prefix+"vms/other", ""))
					} else {
						require.Equal(t, http.StatusUnauthorized, status)
						require.Contains(t, r.entry.auditText(), "renew-session")
					}
				})
			})
		}
	}
}

func TestFailingDirectoryRaisesAnAlert(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := newRig(t, false).entry
		dc := s.addCorp()
		alerts := func() string { return string(fetch[json.RawMessage](t, s.As("ann"), "/v1/alerts")) }
		dc.Fail(lt.Hang)
		time.Sleep(10 * time.Minute)
		require.Contains(t, alerts(), "cannot ask the directory corp")
		dc.Fail(nil)
		time.Sleep(10 * time.Minute)
		require.Contains(t, alerts(), `"open":[]`)
	})
}

func TestDirectoryUserIsNoLocalUser(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, true)
		s, dc := r.entry, r.addCorp()
		for user, password := range map[string]string{"ann": lt.Password("ann"), "corp/ann": s.Passwords["ann"], "corp/hunter2": "x", "hunter2/ann": "x", "/": ""} {
			_, status := s.login(user, password)
			require.Equal(t, http.StatusUnauthorized, status, user)
		}
		b, _ := s.login("corp/ann", lt.Password("ann"))
		for _, prefix := range []string{"/v1/", r.prefix} {
			require.Equal(t, http.StatusForbidden, s.statusOf(b, http.MethodGet, prefix+"users", ""))
		}
		dc.Set("ann", memberOf("admins"))
		time.Sleep(70 * time.Second)
		for _, prefix := range []string{"/v1/", r.prefix} {
			require.Equal(t, http.StatusOK, s.statusOf(b, http.MethodGet, prefix+"users", ""))
			require.Equal(t, http.StatusForbidden, s.statusOf(b, http.MethodPost, prefix+"tokens", "{}"))
			require.Equal(t, http.StatusForbidden, s.statusOf(b, http.MethodPut, prefix+"session/password", `{"password": "", "new": "a long new password"}`))
		}
		require.Equal(t, http.StatusConflict, s.statusOf(b, http.MethodPost, r.prefix+"session/token", ""))
		_, err := s.As("ann").Access().AddUser(t.Context(), v1.NewUser{Name: "corp/ann", Role: v1.RoleView})
		require.ErrorContains(t, err, "found the name")

		audit := s.auditText()
		require.Contains(t, audit, `"user":"corp/ann"`)
		require.NotContains(t, audit, "hunter2")

		k, err := s.Keys.Node(s.Name)
		require.NoError(t, err)
		good := keys.Assertion{Name: "corp/ann", Role: v1.RoleView, Expires: time.Now().Add(time.Minute)}
		local, old, stranger := good, good, *k
		local.Name, old.Expires, stranger.Secret = "ann", time.Now(), make([]byte, 32)
		for token, want := range map[string]int{k.Assert(good): 200, k.Assert(local): 401, k.Assert(old): 401, stranger.Assert(good): 401, v1.SessionTokenPrefix: 401} {
			require.Equal(t, want, s.statusOf(s.browser(), http.MethodGet, "/v1/vms", "", "Authorization", "Bearer "+token))
		}
	})
}

// A live migration authenticates apart from the forwarded requests.
func TestDirectoryUserMigratesAVM(t *testing.T) {
	tier.Long(t)
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, true)
		r.addCorp().Set("ann", memberOf("admins"))
		config := client.Config{Address: r.entry.Address, Node: r.entry.Name, Authority: r.Keys.Authority(), Dial: client.DialWith(r.Network.Dial)}
		anonymous := client.New(config)
		defer anonymous.Close()
		var err error
		config.Token, err = anonymous.Logins().Login(t.Context(), v1.Login{User: "corp/ann", Password: lt.Password("ann")})
		require.NoError(t, err)
		config.Via = r.Name
		c := client.New(config)
		defer c.Close()
		require.NoError(t, r.entry.As("ann").Do(t.Context(), http.MethodDelete, "/v1/vms/other", client.Any, nil, nil))
		r.start("other")
		var task v1.Task
		require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms/other/move", client.Any, v1.Move{To: r.entry.Name}, &task))
		time.Sleep(30 * time.Second)
		task = fetch[v1.Task](t, c, "/v1/tasks/"+task.ID)
		require.Equal(t, "done corp/ann", task.State+" "+task.User, task.Error)
	})
}

func TestHungDirectoryDelaysNoLocalUser(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := newRig(t, false).site
		dc := s.addCorp()
		dc.Fail(lt.Hang)
		statuses := make(chan int, 12)
		for range cap(statuses) {
			go func() {
				_, status := s.login("corp/ann", "guess")
				statuses <- status
			}()
		}
		time.Sleep(time.Second)
		began := time.Now()
		_, status := s.login("ann", s.Passwords["ann"])
		require.Equal(t, http.StatusOK, status)
		require.Less(t, time.Since(began), time.Second)
		counts := map[int]int{}
		for range cap(statuses) {
			counts[<-statuses]++
		}
		require.Equal(t, map[int]int{http.StatusBadGateway: 10, http.StatusTooManyRequests: 2}, counts)
		all, err := s.As("ann").Logins().List(t.Context())
		require.NoError(t, err)
		require.Contains(t, all[0].Problem, "ldaps://127.0.0.99")
	})
}

func TestOIDCFlowBelongsToOneBrowser(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := newRig(t, false).site
		issuer := lt.ServeIssuer(t, s.Network.Listen("127.0.0.99:443"))
		issuer.Set(lt.Behavior{Claims: lt.Object{"email": "eve@example.org", "groups": "ops"}})
		_, err := s.As("ann").Secrets().Set(t.Context(), "oidc", lt.ClientSecret)
		require.NoError(t, err)
		_, err = s.As("ann").Logins().Set(t.Context(), "sso", v1.Directory{
			OIDC: issuer.URL, Client: lt.Client, Secret: "oidc", CA: issuer.CA, Groups: []v1.DirectoryGroup{{Name: "ops", Role: v1.RoleView}},
		})
		require.NoError(t, err)
		begin := func() (*http.Client, *url.URL) {
			b := s.browser()
			b.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
			_, _, h := s.ask(b, http.MethodGet, v1.OIDCPath("sso"), "")
			return b, issuer.Authorize(h.Get("Location"))
		}
		finish := func(b *http.Client, back *url.URL) string {
			require.Equal(t, http.StatusSeeOther, s.statusOf(b, http.MethodGet, back.RequestURI(), ""))
			_, text, _ := s.ask(b, http.MethodGet, "/v1/session", "")
			return text
		}
		first, back := begin()
		second, late := begin()
		require.Equal(t, s.Address, back.Host)
		require.Contains(t, finish(second, back), "nobody is logged in")
		require.Contains(t, finish(first, back), `"user":"sso/eve@example.org"`)
		time.Sleep(11 * time.Minute)
		require.Contains(t, finish(second, late), "nobody is logged in")
		require.Equal(t, http.StatusOK, s.statusOf(first, http.MethodGet, "/v1/vms", ""))
		issuer.Set(lt.Behavior{})
		time.Sleep(70 * time.Second)
		require.Equal(t, http.StatusUnauthorized, s.statusOf(first, http.MethodGet, "/v1/vms", ""))
	})
}

// TestLogoutOfADirectoryUserIsAnswered repeats it: the watch over a stream would race with the answer.
func TestLogoutOfADirectoryUserIsAnswered(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		s.addCorp()
		for range 30 {
			b, status := s.login("corp/ann", lt.Password("ann"))
			require.Equal(t, http.StatusOK, status)
			require.Equal(t, http.StatusNoContent, s.statusOf(b, http.MethodPost, "/v1/logout", ""))
			time.Sleep(time.Minute)
		}
	})
}
