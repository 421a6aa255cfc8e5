package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
)

// withLateBody sends the head of a request and the first byte of its body, calls meanwhile, and sends the
// rest 5 s later.
func (s *site) withLateBody(b *http.Client, method, path string, body any, meanwhile func()) (int, string) {
	text, err := json.Marshal(body)
	require.NoError(s.t, err)
	out, in := io.Pipe()
	r, err := http.NewRequest(method, "https://"+s.Address+path, out)
	require.NoError(s.t, err)
	r.ContentLength = int64(len(text))
	r.Header.Set("Content-Type", "application/json")
	var status int
	var answer []byte
	done := make(chan struct{})
	go func() {
		defer close(done)
		if a, err := b.Do(r); err == nil { // a closed connection is a refusal too
			defer a.Body.Close()
			status = a.StatusCode
			answer, _ = io.ReadAll(a.Body)
		}
	}()
	_, _ = in.Write(text[:1])
	time.Sleep(time.Second)
	meanwhile()
	time.Sleep(5 * time.Second)
	_, _ = in.Write(text[1:])
	_ = in.Close()
	<-done
	return status, string(answer)
}

// Each request would succeed, if its user had kept the access that it had at its head.
func TestLateBodyNeedsTheAccessOfItsHead(t *testing.T) {
	type step func(t *testing.T, s *site)
	change := func(c v1.UserChange) step {
		return func(t *testing.T, s *site) { succeeds(t)(s.As("ann").Access().ChangeUser(t.Context(), "max", c)) }
	}
	remove := func(t *testing.T, s *site) { succeeds(t)(s.As("ann").Access().RemoveUser(t.Context(), "max")) }
	replace := func(t *testing.T, s *site) {
		remove(t, s)
		succeeds(t)(s.As("ann").Access().AddUser(t.Context(), v1.NewUser{Name: "max", Role: v1.RoleAdminister}))
	}
	addTOTP := func(t *testing.T, s *site) {
		secret, _ := keys.NewTOTP("max")
		browser, _ := s.login("max", s.Passwords["max"])
		text, _ := json.Marshal(v1.TOTPChange{Password: s.Passwords["max"], Secret: secret, Code: keys.TOTPCode(secret, time.Now())})
		require.Equal(t, http.StatusOK, s.statusOf(browser, http.MethodPut, "/v1/session/totp", string(text), "Content-Type", "application/json"))
	}
	spare := v1.NewUser{Name: "spare", Role: v1.RoleAdminister}
	for name, c := range map[string]struct {
		tags         v1.Names
		method, path string
		body         any
		meanwhile    step
	}{
		"removed":      {"", http.MethodPost, "/v1/users", spare, remove},
		"demoted":      {"", http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "main/late", Size: mib}, change(v1.UserChange{Role: v1.RoleView})},
		"namesake":     {"", http.MethodPost, "/v1/tokens", v1.NewToken{}, replace},
		"new password": {"", http.MethodPut, "/v1/session/password", nil, change(v1.UserChange{NewPassword: true})},
		"new TOTP":     {"", http.MethodPut, "/v1/session/totp", nil, addTOTP},
		"VM retagged":  {"shop", http.MethodPost, "/v1/vms/other/snapshots", v1.NewSnapshot{Name: "late"}, func(_ *testing.T, s *site) { s.tag("other", "office") }},
	} {
		for _, lost := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/lost=", lost), func(t *testing.T) {
				onFakeClock(t, func(t *testing.T) {
					s, user, body := &site{install(t).AddMember("a"), t}, v1.NewUser{Name: "max", Role: v1.RoleAdminister}, c.body
					if c.tags != "" {
						user.Role, user.Tags = v1.RoleOperate, c.tags
						s.tag("other", string(c.tags))
					}
					password := succeeds(t)(s.As("ann").Access().AddUser(t.Context(), user)).Password
					s.Passwords = map[string]string{"max": password}
					switch c.path {
					case "/v1/session/password":
						body = v1.PasswordChange{Password: password, New: "chosen with the old one"}
					case "/v1/session/totp":
						body = v1.TOTPChange{Password: password}
					}
					browser, _ := s.login("max", password)
					status, text := s.withLateBody(browser, c.method, c.path, body, func() {
						if lost {
							c.meanwhile(t, s)
						}
					})
					if lost {
						require.Equal(t, http.StatusForbidden, status, text)
					} else {
						require.Equal(t, 2, status/100, text)
					}
				})
			})
		}
	}
}

// The session is known only to the node that forwards the request.
func TestLateBodyIsNotForwardedAfterALogout(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, true)
		browser, _ := r.entry.login("ann", r.entry.Passwords["ann"])
		r.entry.withLateBody(browser, http.MethodPost, r.prefix+"users", v1.NewUser{Name: "spare", Role: v1.RoleAdminister}, func() {
			require.Equal(t, http.StatusNoContent, r.entry.statusOf(browser, http.MethodPost, "/v1/logout", ""))
		})
		_, err := r.entry.As("ann").Access().RemoveUser(t.Context(), "spare")
		refused(t, http.StatusNotFound, err)
	})
}

// An HA VM that gets another tag is closed to its earlier user on all nodes, whether it runs or not.
func TestNewTagClosesAnHAVMOnAllNodes(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		all := clusterWithTags(t)
		a := all["a"]
		ends(t, all["c"].As("oli"), "own-on", func() {
			a.tag("own-on", "office")
			time.Sleep(time.Second)
		})
		a.tag("own-off", "office")
		time.Sleep(time.Second)
		for _, s := range all {
			for _, vm := range []string{"own-on", "own-off"} {
				_, err := s.As("oli").VMs().Act(t.Context(), vm, client.Any, v1.ActionStop)
				refused(t, http.StatusForbidden, err)
			}
		}
	})
}

// Each way of taking access away ends each kind of stream, also through another node.
func TestLostAccessEndsEachStream(t *testing.T) {
	for _, way := range []string{"removal", "role", "tag", "password", "token"} {
		for _, proxied := range []bool{false, true} {
			t.Run(fmt.Sprint(way, "/proxied=", proxied), func(t *testing.T) {
				onFakeClock(t, func(t *testing.T) {
					r := newRig(t, proxied)
					r.start("other")
					access := r.entry.As("ann").Access()
					token := r.entry.token("oli", v1.NewToken{Name: "ci"})
					header := http.Header{"Authorization": {"Bearer " + token.Token}}
					base, open := "https://"+r.entry.Address+r.prefix, map[string]chan struct{}{}
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					watch := func(name string, read func() error) {
						ended := make(chan struct{})
						open[name] = ended
						go func() {
							defer close(ended)
							for read() == nil {
							}
						}()
					}
					for _, path := range []string{"vms/other/console", "vms/other/vsock/5"} {
						socket, _, err := websocket.Dial(ctx, base+path, &websocket.DialOptions{HTTPClient: r.entry.browser(), HTTPHeader: header})
						require.NoError(t, err)
						defer socket.CloseNow()
						watch(path, func() error {
							_, _, err := socket.Read(ctx)
							return err
						})
					}
					defer (<-r.guests).Close()
					q, _ := http.NewRequestWithContext(ctx, http.MethodGet, base+"events", nil)
					q.Header = header
					a, err := r.entry.browser().Do(q)
					require.NoError(t, err)
					defer a.Body.Close()
					watch("events", func() error {
						_, err := a.Body.Read(make([]byte, 4096))
						return err
					})
					time.Sleep(time.Second)
					switch way {
					case "removal":
						_, err = access.RemoveUser(ctx, "oli")
					case "role":
						_, err = access.ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleView})
					case "tag":
						_, err = access.ChangeUser(ctx, "oli", v1.UserChange{Tags: "shop"})
					case "password":
						_, err = access.ChangeUser(ctx, "oli", v1.UserChange{NewPassword: true})
					case "token":
						_, err = access.RevokeToken(ctx, token.ID)
					}
					require.NoError(t, err)
					time.Sleep(time.Second)
					for name, ended := range open {
						select {
						case <-ended:
						default:
							t.Errorf("%s is still open", name)
						}
					}
				})
			})
		}
	}
}

// A screen is closed when its user is removed, and when its user gets a tag that the VM lacks.
func TestLostAccessEndsAScreen(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).AddMember("a"), t}
		s.AddDesktop("desk")
		access := s.As("ann").Access()
		for user, revoke := range map[string]func() (v1.AccessChange, error){
			"oli": func() (v1.AccessChange, error) { return access.RemoveUser(t.Context(), "oli") },
			"vic": func() (v1.AccessChange, error) {
				return access.ChangeUser(t.Context(), "vic", v1.UserChange{Tags: "shop"})
			},
		} {
			conn, _ := openScreen(t, s.As(user), false)
			succeeds(t)(revoke())
			begin := time.Now()
			require.NoError(t, conn.SetReadDeadline(begin.Add(time.Minute)))
			_, _ = io.Copy(io.Discard, conn)
			require.Less(t, time.Since(begin), time.Second, user)
		}
	})
}
