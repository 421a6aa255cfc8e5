package server_test

import (
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/event"
	"ringo/frontend/console"
	"ringo/frontend/server"
)

// TestConsoleSharesControl: a client of the API notices what is done at the console.
// That also holds for a command that began before the node had its keys.
func TestConsoleSharesControl(t *testing.T) {
	t.Run("with keys", func(t *testing.T) { testConsoleSharesControl(t, true) })
	t.Run("before the keys", func(t *testing.T) { testConsoleSharesControl(t, false) })
}

func testConsoleSharesControl(t *testing.T, withKeys bool) {
	onFakeClock(t, func(t *testing.T) {
		var local *control.Local
		s := &site{install(t).Add("web", func(c *server.Config) { local = c.Control }), t}
		if withKeys {
			local = s.Control
		}
		keyboard, typing := io.Pipe()
		defer typing.Close()
		go console.New(console.Config{In: keyboard, Out: io.Discard, Node: s.Node, Control: func() *control.Local { return local }}).Run(t.Context())
		run := func(command string) {
			_, seq, _ := s.Control.Events.Since(0)
			_, err := io.WriteString(typing, command+"\r")
			require.NoError(t, err)
			eventually(t, "the change event of "+command, func() bool {
				events, _, _ := s.Control.Events.Since(seq)
				return slices.ContainsFunc(events, func(e *event.Event) bool { return e.Name == v1.EventChanged })
			})
		}
		run("volume create main/shop 1M")
		seen := fetch[v1.Volume](t, s.As("vic"), "/v1/volumes/main/shop")

		run("volume delete main/shop")
		run("volume restore main/shop")
		refused(t, http.StatusPreconditionFailed, s.As("ann").Do(t.Context(), http.MethodDelete, "/v1/volumes/main/shop", seen.Version, nil, nil))

		run("volume resize main/shop 2M")
		run("volume import main/data talk")
		run("snapshot create demo first")
		run("snapshot revert demo first")
		run("snapshot delete demo first")
	})
}
