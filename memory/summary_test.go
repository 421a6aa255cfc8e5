package memory

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOnlyMarkedChunksAreVisited keeps the work of a Harvest to what was written.
func TestOnlyMarkedChunksAreVisited(t *testing.T) {
	const start, chunk = 1<<30 + 8192, GPA(Page2M)
	p := newLogPart(nil, start, 160<<30)
	visit := func(failAt GPA) (visited []GPA) {
		_ = p.eachMarked(func(g GPA) error {
			visited = append(visited, g)
			if g == failAt {
				return ErrNoFrames
			}
			return nil
		})
		return visited
	}
	p.mark(start, start+1)
	p.mark(100<<30-1, 100<<30+1)
	require.Equal(t, []GPA{1 << 30, 100<<30 - chunk}, visit(100<<30-chunk))
	require.Equal(t, []GPA{100<<30 - chunk, 100 << 30}, visit(0), "an error loses none")
	require.Empty(t, visit(0))
	p.mark(start, start+1)
	require.Equal(t, []GPA{1 << 30}, visit(0), "also if the page's own bit is set already")
}
