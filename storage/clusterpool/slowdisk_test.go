package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/pooltest"
)

// An undrained release would change the LUNs' routes, which holds up all their volumes.
func TestVolumeOnSlowDisksIsReleasedDrained(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		require.NoError(b, block.WriteAt(d, filled(1), 0))
		b.setRules(y, func(c *pooltest.Command) (pooltest.Timing, bool) {
			return pooltest.Timing{Run: 3 * time.Second}, c.Step == "" && c.Stabilizes()
		})
		require.NoError(b, d.Close())
		b.await("the release", time.Minute, func() bool { return b.volume("v").Owner == "" })
		require.True(b, b.volume("v").Handed)
		require.False(b, b.volume("v").Unequal)
		b.expect(b.open("b", "v"), 0, 1)
	})
}
