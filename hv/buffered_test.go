package hv

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

// recorded is a Content that notes its calls, with the first byte of their data.
type recorded struct {
	calls []string
	err   error
}

func (r *recorded) note(words ...any) error {
	r.calls = append(r.calls, fmt.Sprint(words...))
	return r.err
}

func (r *recorded) Memory(at memory.GPA, p []byte) error {
	return r.note("memory ", uint64(at), len(p), p[0])
}
func (r *recorded) ZeroMemory(at memory.GPA, n uint64) error { return r.note("zero ", uint64(at), n) }
func (r *recorded) Disk(i int, at uint64, p []byte) error {
	return r.note("disk ", i, at, len(p), p[0])
}
func (r *recorded) ZeroDisk(i int, at, n uint64) error { return r.note("zero disk ", i, at, n) }

func TestBuffered(t *testing.T) {
	var to recorded
	b := NewBuffered(&to, 4*4096)
	p := bytes.Repeat([]byte{7}, 3*4096)
	require.NoError(t, b.Memory(4096, p[:8192]))
	p[0] = 8 // the caller uses its buffer again
	require.NoError(t, b.Memory(1<<20, p))
	require.NoError(t, b.Disk(1, 512, p[:512]))
	require.NoError(t, b.ZeroMemory(0, 4096))
	require.NoError(t, b.ZeroDisk(1, 0, 512))
	require.NoError(t, b.ZeroDisk(2, 0, 512))
	require.Equal(t, []string{"memory 1048576 12288 8", "zero disk 2 0 512"}, to.calls, "too many bytes, and too many pieces")
	require.NoError(t, b.Flush())
	require.Equal(t, []string{"memory 4096 8192 7", "disk 1 512 512 8", "zero 0 4096", "zero disk 1 0 512"}, to.calls[2:])

	b = NewBuffered(&recorded{err: memory.ErrClosed}, 4096)
	require.NoError(t, b.Memory(0, p[:4096]))
	require.ErrorIs(t, b.Flush(), memory.ErrClosed)
}
