package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

// BenchmarkAdministrators is what somebody with 200 VMs waits for, over TLS on loopback: the
// list of all, and the news of one that was paused or runs on.
func BenchmarkAdministrators(b *testing.B) {
	s := newSite(b)
	for i := range 198 {
		name := fmt.Sprintf("vm%d", i)
		require.NoError(b, s.Node.Editor.Define(name, fmt.Appendf(nil, "{name: %s, memory: 8M, kernel: talk}", name), ""))
	}
	c := s.As("vic")
	b.Run("list", func(b *testing.B) {
		for b.Loop() {
			all := fetch[[]v1.VM](b, c, "/v1/vms")
			require.Len(b, all, 200)
		}
	})
	b.Run("event", func(b *testing.B) {
		v := s.FindVM("other")
		require.NoError(b, v.Start())
		states := make(chan string, 1000)
		ctx, cancel := context.WithCancel(b.Context())
		ended := make(chan error, 1)
		go func() {
			ended <- c.Events(ctx, 0, func(e client.Event) error {
				var v v1.VM
				if e.Name == v1.EventVM && json.Unmarshal(e.Data, &v) == nil && v.Name == "other" {
					states <- v.State
				}
				return nil
			})
		}()
		until := func(want string) {
			for <-states != want {
			}
		}
		until(v1.StateRunning)
		for b.Loop() {
			require.NoError(b, v.Pause(b.Context()))
			until(v1.StatePaused)
			require.NoError(b, v.Resume())
			until(v1.StateRunning)
		}
		cancel()
		require.ErrorIs(b, <-ended, context.Canceled)
		require.NoError(b, v.Stop())
	})
}
