package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// TestRetire: a bad frame is given out by no way once it is noted, whether it is free
// or in use then, alone or in a larger block; all others stay.
func TestRetire(t *testing.T) {
	const first, frames = phys(8 << 20), 64
	defer forgetRetired()
	rapid.Check(t, func(t *rapid.T) {
		resetFrames()
		forgetRetired()
		addFrames(first, first+frames*pageSize)
		type block struct {
			at    phys
			order uint
		}
		var held []block
		bad := map[phys]bool{}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			order := uint(rapid.IntRange(0, 5).Draw(t, "order"))
			switch rapid.IntRange(0, 3).Draw(t, "step") {
			case 0:
				p := first + phys(rapid.IntRange(0, frames-1).Draw(t, "frame"))*pageSize
				retire(p)
				retire(p)
				bad[p] = true
			case 1:
				if len(held) > 0 {
					b := held[len(held)-1]
					held = held[:len(held)-1]
					freeBlock(b.at, b.order)
				}
			default:
				p := allocBelow(order, phys(order&1)*(first+frames*pageSize/2))
				if p == 0 {
					continue
				}
				held = append(held, block{p, order})
				for f := p; f < p+pageSize<<order; f += pageSize {
					require.False(t, bad[f], "%#x is given out", f)
				}
			}
		}
		for _, b := range held {
			freeBlock(b.at, b.order)
		}
		left := 0
		for allocBlock(0) != 0 {
			left++
		}
		require.Equal(t, frames-len(bad), left)
		require.EqualValues(t, left, frameTotal.Load())
	})
}

func forgetRetired() {
	for i := range retired {
		retired[i].Store(0)
	}
	nRetired.Store(0)
}
