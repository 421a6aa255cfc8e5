package block

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

// ram is the smallest Disk that keeps the contract.
type ram struct {
	info Info
	data []byte
}

func (r *ram) Info() Info   { return r.info }
func (r *ram) Close() error { return nil }

func (r *ram) Submit(_ int, batch []*Request) {
	for i, q := range batch {
		err := r.info.Check(q)
		at := r.data[min(q.Offset, uint64(len(r.data))):]
		for _, p := range q.Pieces {
			if err != nil {
				break
			}
			if q.Op == Read {
				copy(p, at)
			} else {
				copy(at, p)
			}
			at = at[len(p):]
		}
		q.Finish(err, i < len(batch)-1)
	}
}

func (r *ram) Abort(func(*Request) bool)                 {}
func (r *ram) NextData(at uint64) (start, length uint64) { return AllData(r, at) }
func (r *ram) OnResize(func())                           {}

func newRAM(n int) *ram {
	return &ram{Info{Size: uint64(n), Sector: 512, Queues: 1}, make([]byte, n)}
}

func TestSync(t *testing.T) {
	d := newRAM(4096)
	want := bytes.Repeat([]byte("disk"), 256)
	require.NoError(t, WriteAt(d, want, 1024))
	got := make([]byte, len(want))
	require.NoError(t, ReadAt(d, got, 1024))
	require.Equal(t, want, got)
	require.NoError(t, Sync(d))
	require.ErrorContains(t, ReadAt(d, got, 3584), "read of 1024 bytes at 3584")
}

func TestReaderOfAnyBytes(t *testing.T) {
	d := newRAM(2048)
	for i := range d.data {
		d.data[i] = byte(i % 251)
	}
	got, err := io.ReadAll(io.NewSectionReader(Reader(d), 3, 4000))
	require.NoError(t, err)
	require.Equal(t, d.data[3:], got)
	_, err = Reader(d).ReadAt(got, -1)
	require.ErrorIs(t, err, ErrRange)
}

func TestCheck(t *testing.T) {
	i := Info{Size: 8192, Sector: 4096}
	piece := [][]byte{make([]byte, 4000), make([]byte, 96)}
	for _, c := range []struct {
		r    Request
		want error
	}{
		{Request{Op: Read, Offset: 4096, Length: 4096, Pieces: piece}, nil},
		{Request{Op: Read, Offset: 8192, Length: 4096, Pieces: piece}, ErrRange},
		{Request{Op: Read, Offset: 1<<64 - 4096, Length: 4096, Pieces: piece}, ErrRange},
		{Request{Op: Read, Offset: 512, Length: 4096, Pieces: piece}, ErrRange},
		{Request{Op: Write, Offset: 0, Length: 8192, Pieces: piece}, ErrRange},
		{Request{Op: Discard, Length: 8192}, nil},
		{Request{Op: WriteZeroes + 1}, ErrUnsupported},
		{Request{Op: Flush, Offset: 7}, nil},
	} {
		require.ErrorIs(t, i.Check(&c.r), c.want, "%+v", c.r)
	}
	i.ReadOnly = true
	require.ErrorIs(t, i.Check(&Request{Op: Discard, Length: 4096}), ErrReadOnly)
	require.NoError(t, i.Check(&Request{Op: Flush}))
}

func TestHandle(t *testing.T) {
	d, back := newRAM(4096), 0
	h := NewHandle(d, true, func() error {
		back++
		return nil
	})
	require.True(t, h.Info().ReadOnly)
	require.ErrorIs(t, WriteAt(h, make([]byte, 512), 0), ErrReadOnly)
	require.NoError(t, ReadAt(h, make([]byte, 512), 0))
	require.NoError(t, Sync(h))
	require.Equal(t, Count{1, 512}, h.Count(Read))
	require.Equal(t, Count{1, 512}, h.Count(Write))
	require.Equal(t, Count{1, 0}, h.Count(Flush))
	h.Abort(nil)
	h.OnResize(nil)
	require.NoError(t, h.Close())
	require.NoError(t, h.Close())
	require.Equal(t, 1, back)
	require.NoError(t, WriteAt(NewHandle(d, false, nil), make([]byte, 512), 0))
}
