package migrate

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestZeroesOfASlowDisk reach the target before it gives up, and count as progress.
func TestZeroesOfASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wire bytes.Buffer
		l, done := newStream(&wire), uint64(0)
		l.progress = func(sent uint64) { done = sent }
		for i := range uint64(5) {
			time.Sleep(2 * time.Second)
			wire.Reset()
			require.NoError(t, l.ZeroDisk(0, i<<30, 1<<30))
			require.NotZero(t, wire.Len())
			require.Equal(t, (i+1)<<30, done)
		}
	})
}
