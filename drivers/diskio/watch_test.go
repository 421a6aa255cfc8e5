package diskio

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSlowFlush(t *testing.T) {
	withRig(t, func(t *testing.T, x rig) {
		after := func(d time.Duration) (counts [2]int) {
			time.Sleep(d)
			x.change(func() { counts = [2]int{x.aborts, x.sent} })
			return counts
		}
		result := x.flush()
		require.Equal(t, [2]int{0, 1}, after(59*time.Second))
		x.proceed <- struct{}{}
		require.Equal(t, [2]int{1, 1}, after(28*time.Second))
		require.Equal(t, [2]int{1, 2}, after(5*time.Second), "it is sent again after a reset")
		x.end(nil)
		require.NoError(t, *result)
	})
}
