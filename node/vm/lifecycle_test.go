package vm

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestAStartCancelsTheRestart: a revert to a snapshot with memory starts a VM that may wait for
// its restart.
func TestAStartCancelsTheRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lifecycle
		require.True(t, l.fire(restartScheduled))
		l.restart = &restart{timer: time.AfterFunc(time.Second, func() { t.Error("it was started twice") })}
		require.True(t, l.fire(started))
		require.Nil(t, l.restart)
		time.Sleep(time.Minute)
	})
}

func TestEachRunEndsOnce(t *testing.T) {
	var l lifecycle
	require.False(t, l.fire(ended))
	require.False(t, l.fire(shutdownAsked))
	require.True(t, l.fire(started))
	require.True(t, l.fire(shutdownAsked))
	require.True(t, l.fire(wasReset))
	require.Equal(t, running, l.phase)
	require.True(t, l.fire(ended))
	require.False(t, l.fire(ended))
	require.EqualValues(t, 1, l.starts)
}

func TestOnlyCopiesOverlap(t *testing.T) {
	jobs := []job{copying, outgoing, incoming, inDoubt}
	for _, first := range jobs {
		for _, second := range jobs {
			var l lifecycle
			require.Equal(t, noJob, l.begin(first))
			if first == copying && second == copying {
				require.Equal(t, noJob, l.begin(second))
				l.end(second)
			} else {
				require.Equal(t, first, l.begin(second))
			}
			if second != first {
				l.end(second)
			}
			require.Equal(t, first, l.job)
			l.end(first)
			require.Equal(t, noJob, l.job)
		}
	}
}
