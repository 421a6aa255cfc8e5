package server_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/hv"
	"ringo/internal/panics"
	"ringo/node/health"
)

// internalErrors returns the open alerts about panics.
func (s *site) internalErrors() []v1.Alert {
	alerts, err := s.As("ann").Alerts().List(s.t.Context())
	require.NoError(s.t, err)
	return slices.DeleteFunc(alerts.Open, func(a v1.Alert) bool { return a.Kind != string(health.InternalError) })
}

// TestAPanicRestartsItsPart does not run in parallel, since containment is on for the whole process.
func TestAPanicRestartsItsPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(long) })
		var planted, polls atomic.Int32
		i := install(t)
		i.Settings = "ups: {server: 10.0.0.9, name: rack}"
		s := &site{i.Add("a", func(c *server.Config) {
			c.DialNode = func(context.Context, string, string) (net.Conn, error) {
				polls.Add(1)
				if planted.Add(-1) >= 0 {
					panic("planted\x1b[2J")
				}
				return nil, errors.New("no route")
			}
		}), t}
		panics.Handle(func(p *panics.Panic) { s.Node.Log.Panic("management", p) })
		defer panics.Handle(nil)
		require.NoError(t, s.As("ann").Volumes().Create(t.Context(), "main/data", mib))
		s.act("demo", "start")
		pollsAfter := func(failures int32) bool {
			planted.Store(failures)
			time.Sleep(time.Minute)
			polls.Store(0)
			time.Sleep(time.Minute)
			return polls.Load() > 0
		}

		require.True(t, pollsAfter(1))
		alerts := s.internalErrors()
		require.Len(t, alerts, 1)
		require.Regexp(t, `panic_test\.go:\d+\): planted\?\[2J`, alerts[0].Text)

		require.False(t, pollsAfter(2))
		require.Len(t, s.internalErrors(), 2)
		time.Sleep(25 * time.Hour)
		alerts = s.internalErrors()
		require.Len(t, alerts, 1)
		require.Contains(t, alerts[0].Text, "turned the shutdown on battery off")
		require.Equal(t, hv.StateRunning, s.FindVM("demo").Machine().State())
	})
}
