package supervisor

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/log"
)

// supervise runs a sound part beside one that panics after each interval, for an hour. It returns how often that has
// started.
func supervise(t *testing.T, interval time.Duration) (s *Supervisor, starts int) {
	l := log.New()
	panics.Handle(func(p *panics.Panic) { l.Panic("management", p) })
	defer panics.Handle(nil)
	s = &Supervisor{Log: l.Source()}
	var soundStarts atomic.Int32
	parts := []Part{
		{Name: "the alerts", Run: func(ctx context.Context) {
			starts++
			if wait.Sleep(ctx, interval) {
				panic("planted")
			}
		}},
		{Name: "the backup jobs", Run: func(ctx context.Context) {
			soundStarts.Add(1)
			<-ctx.Done()
		}},
		{Name: "a part without work", Run: func(context.Context) {}},
	}
	for range 2 { // as when the server has to listen again
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
		s.Run(ctx, parts)
		cancel()
	}
	require.EqualValues(t, 2, soundStarts.Load())
	require.Contains(t, l.Panics().Text, "supervisor_test.go")
	return s, starts
}

func TestRarePanicsOnlyRestartAPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, starts := supervise(t, 6*time.Minute)
		require.Equal(t, 10, starts)
		require.Empty(t, s.Problems())
	})
}

func TestAPartThatKeepsFailingStaysOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, starts := supervise(t, 4*time.Minute)
		require.Equal(t, maxPanics, starts)
		require.Len(t, s.Problems(), 1)
		require.Equal(t, health.Critical, s.Problems()[0].Severity)
		require.Contains(t, s.Problems()[0].Text, "turned the alerts off")
	})
}
