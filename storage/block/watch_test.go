package block

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// lazy is a ram disk that completes when it is told to.
type lazy struct {
	*ram
	waits []*Request
}

func (l *lazy) Submit(_ int, batch []*Request) { l.waits = append(l.waits, batch...) }

func (l *lazy) Abort(mine func(*Request) bool) {
	for _, r := range l.waits {
		if mine(r) {
			r.Finish(ErrAborted, false)
		}
	}
	l.waits = nil
}

func (l *lazy) goOn() {
	waits := l.waits
	l.waits = nil
	l.ram.Submit(0, waits)
}

func harvested(t *testing.T, c *Changes) (list [][2]uint64) {
	require.NoError(t, c.Harvest(func(at, n uint64) error {
		list = append(list, [2]uint64{at, n})
		return nil
	}))
	return list
}

func TestWatch(t *testing.T) {
	const unit = dirtyGranularity
	d := &lazy{ram: newRAM(70*unit + 512)}
	h := NewHandle(d, false, nil)
	c := h.Watch()
	require.Empty(t, harvested(t, c))
	done := make(waiter, 9)
	write := func(at uint64, n int) *Request {
		r := &Request{Op: Write, Offset: at, Length: uint64(n), Pieces: [][]byte{make([]byte, n)}, Done: done}
		h.Submit(0, []*Request{{Op: Read, Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: done}, r})
		return r
	}
	write(unit-512, 1024)
	require.Empty(t, harvested(t, c), "it is not written yet")
	d.goOn()
	require.Len(t, done, 2)
	require.Equal(t, [][2]uint64{{0, 2 * unit}}, harvested(t, c))
	require.Empty(t, harvested(t, c))

	write(63*unit, 512)
	write(64*unit, 512)
	write(70*unit, 512)
	d.goOn()
	require.Equal(t, [][2]uint64{{63 * unit, unit}, {64 * unit, unit}, {70 * unit, 512}}, harvested(t, c))

	mine := write(0, 512)
	h.Abort(func(r *Request) bool { return r == mine })
	require.ErrorIs(t, mine.Err, ErrAborted, "the user's request is asked about, not what stands for it")
	require.Equal(t, [][2]uint64{{0, unit}}, harvested(t, c), "it may have been written in part")

	d.info.Size += 512
	require.ErrorIs(t, c.Harvest(nil), ErrResized)
	h.Unwatch()
	write(0, 512)
	require.Len(t, d.waits, 2)
	_, stands := d.waits[1].Done.(*trackedRequest)
	require.False(t, stands)
}
