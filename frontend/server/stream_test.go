package server_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

var errEnough = errors.New("enough")

func TestEvents(t *testing.T) {
	s := newSite(t)
	c := s.As("vic")
	s.Node.Log.Infof("before")
	seen := []string{}
	started := false
	err := c.Events(t.Context(), 1, func(e client.Event) error {
		switch e.Name {
		case v1.EventVM:
			var v v1.VM
			require.NoError(t, json.Unmarshal(e.Data, &v))
			seen = append(seen, v.Name+" "+v.State)
		case v1.EventLog:
			var l v1.LogEntry
			require.NoError(t, json.Unmarshal(e.Data, &l))
			seen = append(seen, l.Text)
		}
		if !started && slices.Contains(seen, "before") && slices.Contains(seen, "other created") {
			started = true
			s.Node.Log.Infof("line one\nline two")
			require.NoError(t, s.FindVM("other").Start())
		}
		if slices.Contains(seen, "other running") && slices.Contains(seen, "line one\nline two") {
			return errEnough
		}
		return nil
	})
	require.ErrorIs(t, err, errEnough)
	require.Contains(t, seen, "demo created", "the present comes first")
}

func TestLoad(t *testing.T) { onFakeClock(t, testLoad) }

func testLoad(t *testing.T) {
	s := &site{install(t).Add(servertest.Name), t}
	c := s.As("vic")
	require.NoError(t, s.FindVM("other").Start())
	err := c.Events(t.Context(), 0, func(e client.Event) error {
		var l v1.Loads
		if e.Name == v1.EventLoad {
			require.NoError(t, json.Unmarshal(e.Data, &l))
		}
		if l.VMs["other"].Memory > 0 {
			return errEnough
		}
		return nil
	})
	require.ErrorIs(t, err, errEnough)
	require.NotEmpty(t, fetch[v1.History](t, c, "/v1/history").Node.CPU)
}

// screen is a console as a client has it.
type screen struct {
	t      testing.TB
	socket *websocket.Conn
	text   string
	last   v1.ConsoleMessage
}

func openConsole(t testing.TB, c *client.Client, vm string) *screen {
	t.Helper()
	socket, err := c.Console(t.Context(), vm, 10, false)
	require.NoError(t, err)
	t.Cleanup(func() { _ = socket.CloseNow() })
	return &screen{t: t, socket: socket}
}

// until reads messages until something is true.
func (c *screen) until(what string, f func() bool) {
	c.t.Helper()
	for !f() {
		kind, p, err := c.socket.Read(c.t.Context())
		require.NoError(c.t, err, "%s; so far: %q %+v", what, c.text, c.last)
		if kind == websocket.MessageText {
			c.last = v1.ConsoleMessage{}
			require.NoError(c.t, json.Unmarshal(p, &c.last))
			continue
		}
		c.text += string(p)
	}
}

func (c *screen) shows(text string) {
	c.t.Helper()
	c.until("shows "+text, func() bool { return strings.Contains(c.text, text) })
}

func (c *screen) types(text string) {
	c.t.Helper()
	require.NoError(c.t, c.socket.Write(c.t.Context(), websocket.MessageBinary, []byte(text)))
}

func TestConsole(t *testing.T) {
	s := newSite(t)
	v := s.FindVM("other")
	first := openConsole(t, s.As("oli"), "other")
	first.until("is created", func() bool { return first.last.State == v1.StateCreated && first.last.Keyboard })
	require.NoError(t, v.Start())
	first.shows("ready\r\n")
	first.types("abc")
	first.shows("abc")

	second := openConsole(t, s.As("ann"), "other")
	second.shows("ready\r\nabc")
	second.until("sees who types", func() bool { return second.last.Typist == "oli" && !second.last.Keyboard })
	second.types("no")
	require.NoError(t, second.socket.Write(t.Context(), websocket.MessageText, []byte(`{"take":true}`)))
	second.until("has the keyboard", func() bool { return second.last.Keyboard })
	first.until("has lost it", func() bool { return !first.last.Keyboard && first.last.Typist == "ann" })
	second.types("xyz")
	second.shows("abcxyz")
	first.shows("abcxyz")

	watcher := openConsole(t, s.As("vic"), "other")
	require.NoError(t, watcher.socket.Write(t.Context(), websocket.MessageText, []byte(`{"take":true}`)))
	watcher.types("Q")
	watcher.shows("abcxyz")
	require.NoError(t, second.socket.Close(websocket.StatusNormalClosure, ""))
	first.until("nobody types", func() bool { return first.last.Typist == "" })
	first.types("Q")
	first.until("is off", func() bool { return first.last.State == v1.StateStopped })
	require.NotContains(t, first.text, "no")
	require.NoError(t, v.Start())
	first.until("is on again", func() bool { return strings.Count(first.text, "ready") == 2 })
}

func TestConsoleIsForTheOwnPage(t *testing.T) {
	s := newSite(t)
	b, _ := s.login("ann", s.Passwords["ann"])
	_, _, err := websocket.Dial(t.Context(), "wss://"+s.Address+"/v1/vms/other/console", &websocket.DialOptions{
		HTTPClient: b, HTTPHeader: http.Header{"Origin": {"https://elsewhere.example"}},
	})
	require.ErrorContains(t, err, "403")
	_, err = s.As("ann").Console(t.Context(), "none", 0, false)
	refused(t, http.StatusNotFound, err)
}

func TestStreamsEndWithTheSession(t *testing.T) {
	s := newSite(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	c := s.As("vic")
	go func() {
		done <- c.Events(ctx, 0, func(client.Event) error {
			cancel()
			return nil
		})
	}()
	require.ErrorIs(t, <-done, context.Canceled)
}

func TestMetrics(t *testing.T) {
	s := newSite(t)
	b, _ := s.login("vic", s.Passwords["vic"])
	require.NoError(t, s.FindVM("other").Start())
	text := s.read(b, "/metrics")
	info := fmt.Sprintf(`ringo_vm_info{vm="other",id=%q} 1`, s.FindVM("other").ID())
	for _, line := range []string{info, `ringo_vm_running{vm="other"} 1`, `ringo_vm_running{vm="demo"} 0`, `ringo_vm_disk_throttled_seconds_total{vm="other"} 0`, `ringo_pool_bytes{pool="main",kind="total"} `, "# TYPE ringo_vm_cpu_seconds_total counter"} {
		require.Contains(t, text, "\n"+line)
	}
	for line := range strings.Lines(text) {
		var value float64
		if !strings.HasPrefix(line, "#") {
			_, err := fmt.Sscanf(line[strings.LastIndex(line, " ")+1:], "%g", &value)
			require.NoError(t, err, line)
		}
	}
}
