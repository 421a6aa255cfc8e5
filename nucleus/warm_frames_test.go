package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory"
)

const warmBase, warmFrames = phys(1 << 28), 1 << 11

// holdSome allocates runs of pages and large frames, and holds some of them. It returns the held ones.
func holdSome(t *rapid.T) (pages memory.PageFrames, large []phys) {
	resetFrames()
	addFrames(warmBase, warmBase+warmFrames*pageSize)
	for range rapid.IntRange(0, 2).Draw(t, "large frames") {
		large = append(large, allocBlock(orderFor(uint64(memory.Page2M))))
		frames{}.Hold(large[len(large)-1], memory.Page2M)
	}
	for i := 0; i < len(pages); {
		held := rapid.Bool().Draw(t, "held")
		for end := min(i+rapid.IntRange(1, 40).Draw(t, "run"), len(pages)); i < end; i++ {
			p := allocBlock(0)
			if held {
				pages[i] = p
			}
		}
	}
	frames{}.HoldPages(&pages)
	return pages, large
}

// startWarm does to the frame table what the next start does.
func startWarm() {
	freeHead[0] = [maxOrder + 1]phys{}
	frameTotal.Store(0)
	frameFree.Store(0)
	frameKept.Store(0)
	keepHeld()
	addUnkept(warmBase, warmBase+warmFrames*pageSize)
}

func TestAWarmStartFreesAllButTheHeldFrames(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pages, large := holdSome(t)
		held := map[phys]bool{}
		for _, p := range pages {
			held[p] = true
		}
		delete(held, 0)
		small := len(held)
		for _, p := range large {
			for at := p; at < p+phys(memory.Page2M); at += pageSize {
				held[at] = true
			}
		}

		startWarm()
		require.EqualValues(t, len(held), frameKept.Load())
		require.EqualValues(t, warmFrames, frameTotal.Load())
		require.EqualValues(t, warmFrames-len(held), frameFree.Load())
		for p := allocBlock(0); p != 0; p = allocBlock(0) {
			require.False(t, held[p], "%#x is free", p)
		}

		claimed, ok := frames{}.ClaimPages(&pages)
		require.True(t, ok)
		require.Equal(t, small, claimed)
		require.EqualValues(t, len(held)-small, frameKept.Load())

		startWarm()
		require.EqualValues(t, len(held), frameKept.Load(), "a fallback keeps the claimed frames too")
	})
}

func TestAListWithAWrongFrameClaimsNone(t *testing.T) {
	resetFrames()
	addFrames(warmBase, warmBase+warmFrames*pageSize)
	kept := allocBlock(0)
	other := allocBlock(0)
	notHeld := allocBlock(0)
	large := allocBlock(orderFor(uint64(memory.Page2M)))
	frames{}.HoldPages(&memory.PageFrames{kept, other})
	frames{}.Hold(large, memory.Page2M)
	startWarm()

	for name, wrong := range map[string]phys{
		"listed twice": kept, "not held": notHeld, "part of a large one": large, "not aligned": other + 1, "beyond RAM": frameTop,
	} {
		_, ok := frames{}.ClaimPages(&memory.PageFrames{kept, 0, wrong})
		require.False(t, ok, name)
		require.True(t, frames{}.IsKept(kept, memory.Page4K), name)
	}
}
