package pool

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// endless yields data without end, and calls itself before each piece.
type endless func()

func (e endless) Read(p []byte) (int, error) {
	e()
	return copy(p, fill(1, len(p))), nil
}

func TestImportsLeaveRoomForGuests(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, 8<<20), false))
	all, _ := p.Space()
	reserve := ImportReserve(all) / p.extent * p.extent
	require.NotZero(t, reserve)
	source := endless(func() {
		_, free := p.Space()
		require.GreaterOrEqual(t, free, reserve)
	})
	for _, err := range []error{
		p.Import("a", 2*all, Foreign{source}),
		p.Stage("a", all/2, io.LimitReader(source, int64(all/2)), func(block.Disk) error { return p.Import("a", 0, Foreign{source}) }),
	} {
		require.ErrorIs(t, err, ErrReserve)
		require.ErrorIs(t, err, block.ErrNoSpace)
	}
	_, free := p.Space()
	require.Equal(t, all, free)

	require.NoError(t, p.Import("a", 0, Foreign{io.LimitReader(source, int64(all-reserve))}))
	require.NoError(t, p.Import("zeroes", 0, Foreign{bytes.NewReader(make([]byte, 1<<20))}))
	require.NoError(t, p.Create("guest", reserve))
	require.NoError(t, block.WriteAt(use(t, p, "guest"), fill(2, int(reserve)), 0))
}
