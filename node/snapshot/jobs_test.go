package snapshot

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCleanUpDelaysOnlyItsVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var j jobs
		began := time.Now()
		go j.ifIdle("slow", func() { time.Sleep(time.Hour) })
		synctest.Wait()
		j.begin("other")()
		require.Zero(t, time.Since(began))

		end := j.begin("other", "slow")
		require.Equal(t, time.Hour, time.Since(began))
		calls := 0
		j.ifIdle("slow", func() { calls++ })
		require.Zero(t, calls)
		end()
		j.ifIdle("slow", func() { calls++ })
		require.Equal(t, 1, calls)
	})
}
