package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
)

// hookedArena calls before ahead of each allocation.
type hookedArena struct {
	*memorytest.Arena
	before func()
}

func (a *hookedArena) Alloc(s memory.PageSize) (memory.HPA, error) {
	a.before()
	return a.Arena.Alloc(s)
}

// The guest discards one window each time that the other gets its frame.
func TestOpenKeepsWhatItHasFaultedIn(t *testing.T) {
	const large = 2 << 20
	arena, err := memorytest.NewArena(4 * large)
	require.NoError(t, err)
	frames := &hookedArena{Arena: arena}
	s, err := memory.NewSpace(frames, nil, []memory.Slot{{Name: "ram", Size: 2 * large}}, 0)
	require.NoError(t, err)
	faults := 0
	frames.before = func() {
		faults++
		require.Less(t, faults, 20)
		_ = s.Discard(memory.GPA(faults%2*large), large) // refused for a pinned page
	}
	w, err := s.NewWindows(memory.Range{GPA: 0, Size: 64}, memory.Range{GPA: large, Size: 64})
	require.NoError(t, err)
	_, ok := w.TryOpen()
	require.False(t, ok)
	require.Zero(t, faults)
	section, err := w.Open()
	require.NoError(t, err)
	s.Leave(section)
	require.Equal(t, 2, faults)
}
