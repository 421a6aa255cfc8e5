package journal

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// growable is a disk whose size can change.
type growable struct {
	data []byte
	size uint64
}

func (g *growable) enlarge(size uint64) (block.Disk, error) {
	g.size = size
	return ram.NewBytes(g.data[:size], false), nil
}

// requireOpens checks what a start after a power cut would find.
func (g *growable) requireOpens(t *testing.T, j *Journal) {
	t.Helper()
	require.Equal(t, text(j.Stored()), text(open(t, bytes.Clone(g.data[:g.size])).Stored()))
}

func newGrowable(t *testing.T, generation uint64) (*growable, *Journal) {
	g := &growable{data: make([]byte, 4*MinSize), size: MinSize}
	j, err := Create(ram.NewBytes(g.data[:g.size], false))
	require.NoError(t, err)
	for j.generation < generation {
		require.NoError(t, j.Append(life()...))
	}
	return g, j
}

func TestGrowFromEitherHalf(t *testing.T) {
	for _, generation := range []uint64{2, 3} {
		g, j := newGrowable(t, generation)
		big := &core.Write{ID: 3, Entries: []*raftpb.Entry{entry(10, strings.Repeat("x", MinSize))}}
		require.ErrorIs(t, j.Append(big), ErrFull)
		require.NoError(t, j.Grow(4*MinSize, func(size uint64) (block.Disk, error) {
			defer func() { require.NotNil(t, open(t, bytes.Clone(g.data[:size])).Stored().Snapshot) }()
			return g.enlarge(size)
		}))
		g.requireOpens(t, j)
		for range 4 {
			require.NoError(t, j.Append(big))
			g.requireOpens(t, j)
		}
	}
}

func TestGrowthOfUnknownOutcomeKeepsToTheFirstHalf(t *testing.T) {
	g, j := newGrowable(t, 3)
	lost := errors.New("the answer is lost")
	require.Error(t, j.Grow(2*MinSize, func(size uint64) (block.Disk, error) {
		d, _ := g.enlarge(size)
		return d, lost
	}))
	var err error
	for err == nil {
		g.requireOpens(t, j)
		err = j.Append(&core.Write{ID: 3})
	}
	require.ErrorContains(t, err, "the answer is lost")
	lost = nil
	require.NoError(t, j.Retry())
	g.requireOpens(t, j)
}

func TestRefusedGrowthChangesNothing(t *testing.T) {
	g, j := newGrowable(t, 3)
	require.ErrorIs(t, j.Grow(2*MinSize, func(uint64) (block.Disk, error) { return nil, ErrFull }), ErrFull)
	for range 20 {
		require.NoError(t, j.Append(life()...))
		g.requireOpens(t, j)
	}
}
