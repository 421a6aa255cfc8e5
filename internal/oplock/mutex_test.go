package oplock

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestHoldersSleep: they take turns, and the fake clock advances while the others wait.
func TestHoldersSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var all sync.WaitGroup
		start := time.Now()
		for range 10 {
			all.Go(func() {
				m.Lock()
				defer m.Unlock()
				time.Sleep(time.Second)
			})
		}
		all.Wait()
		require.Equal(t, 10*time.Second, time.Since(start))
		require.Panics(t, m.Unlock)
	})
}
