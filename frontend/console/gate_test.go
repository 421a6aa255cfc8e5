package console

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/node/store"
)

func TestTheBannerPrecedesTheLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, `node: {console: {login: true}, banner: "Keep\nout"}`)
		in, keys := io.Pipe()
		defer keys.Close()
		var screen screenBuffer
		go func() { _ = (&Gate{In: in, Out: &screen, Node: n}).Run(context.Background()) }()
		synctest.Wait()
		require.Equal(t, "\r\nKeep\r\nout\r\n\r\nuser: ", screen.take())
		require.NoError(t, n.Editor.Apply([]byte("node: {console: {login: true}, banner: Welcome}"), store.Any))
		synctest.Wait()
		require.Equal(t, "\r\nWelcome\r\n\r\nuser: ", screen.take())
	})
}

// TestGate: nobody sees or does anything before he has logged in, and after "logout" the
// next one is asked again.
func TestGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "node: {console: {login: true}}\nvms: [{name: web, memory: 8M, kernel: talk}]")
		in, keys := io.Pipe()
		defer keys.Close()
		var screen screenBuffer
		ended := make(chan error, 1)
		g := Gate{In: in, Out: &screen, Node: n, Banner: "Ringo\n", Login: func(user, password string) error {
			if user != "ann" || password != "secret" {
				return errors.New("wrong")
			}
			return nil
		}}
		go func() { ended <- g.Run(context.Background()) }()
		enter := func(text string) string {
			screen.take()
			_, err := io.WriteString(keys, text)
			require.NoError(t, err)
			synctest.Wait()
			return screen.take()
		}
		require.Contains(t, enter("\r\n"), "user: ")
		require.Contains(t, enter("anx\x7fn\r\n"), "anx\b \bn\r\npassword: ")
		for pause := loginPause; pause < 5*loginPause; pause *= 2 {
			require.Equal(t, "\r\n", enter("vm list\r"), "a password is not shown, nor at once whether it is right")
			time.Sleep(pause + time.Millisecond)
			synctest.Wait()
			require.Equal(t, "wrong\r\nuser: ", screen.take())
			enter("ann\r")
		}
		enter("\r")
		time.Sleep(time.Minute)
		enter("ann\r")
		require.Contains(t, enter("secret\r"), "ringo> ")
		require.Contains(t, enter("vm list\r"), "web")
		out := enter("logout\rpoweroff\r")
		require.Contains(t, out, "user: ")
		require.NotContains(t, out, "ringo> ")
		require.Contains(t, enter("bob\r"), "bob\r\npassword: ", "nothing of what was typed before")
		require.NoError(t, keys.Close())
		require.NoError(t, <-ended)
		var audited []string
		for _, e := range n.Audit.List(v1.AuditQuery{Limit: 3}) {
			audited = append(audited, e.User+" "+e.Action+" "+e.Result)
		}
		require.Equal(t, []string{"ann logout done", "ann login done", " login refused"}, audited)
	})
}

func TestGateFollowsTheSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "vms: [{name: web, memory: 8M, kernel: talk}]")
		in, keys := io.Pipe()
		defer keys.Close()
		var screen screenBuffer
		g := Gate{In: in, Out: &screen, Node: n, Login: func(string, string) error { return errors.New("wrong") }}
		go g.Run(t.Context())
		enter := func(text string) string {
			_, err := io.WriteString(keys, text)
			require.NoError(t, err)
			synctest.Wait()
			return screen.take()
		}
		demand := func(login bool) string {
			require.NoError(t, n.Editor.Change(func(t *settings.Tree) error { return t.SetNodeKey(login, "console", "login") }))
			synctest.Wait()
			return screen.take()
		}
		require.Contains(t, enter("vm list\r"), "web")
		require.Contains(t, demand(true), "user: ")
		require.NotContains(t, enter("vm list\r"), "web")
		require.Contains(t, demand(false), "ringo> ")
		require.Contains(t, enter("vm list\r"), "web")
	})
}

func TestLogoutWithoutLogin(t *testing.T) {
	_, err := logOut(t.Context(), &Console{}, nil)
	require.ErrorContains(t, err, "node.console.login")
}

// take returns what was shown since the last call.
func (s *screenBuffer) take() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	shown := s.b.String()
	s.b.Reset()
	return shown
}
