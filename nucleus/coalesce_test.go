package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

var busyGuest Guest

func TestInterruptCoalescing(t *testing.T) {
	resetGuests(1)
	asCPU(t, 0)
	c, g, now := &cpus[0], &busyGuest, uint64(testNow)
	c.guest = g.addr()
	exitsOf1000 := func(gapMicros uint64) (exits int) {
		for range 1000 {
			for now += gapMicros * ticksPerUs; c.coalescing.until != 0 && c.coalescing.until <= now; exits++ {
				c.collectInterrupts(c.coalescing.until)
			}
			if g.coalesced() {
				require.LessOrEqual(t, c.coalescing.until-now, coalesceMicros*ticksPerUs)
			} else {
				exits++
				c.noteInterrupts(g, now)
			}
		}
		return exits
	}
	require.Equal(t, 1000, exitsOf1000(30))
	require.InDelta(t, 100, exitsOf1000(5), coalesceAfter+1)
	c.guest = 0
	require.False(t, g.coalesced(), "it has halted")
	c.guest = g.addr()
	require.InDelta(t, 1000, exitsOf1000(200), 2)
	require.Zero(t, c.coalescing.until)
}
