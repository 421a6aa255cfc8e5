package inplace

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// stream is a Filler that lends at most 5,000 bytes at a time.
type stream struct {
	bytes.Buffer
	corked bool
	lent   int
	err    error
}

func (s *stream) Cork(on bool) { s.corked = on }

func (s *stream) Fill(n int, fill func([]byte)) error {
	for n > 0 && s.err == nil {
		room := make([]byte, min(n, 5000))
		fill(room)
		s.Write(room)
		s.lent += len(room)
		n -= len(room)
	}
	return s.err
}

func TestWriterKeepsTheOrderOfBufferedAndDirectBytes(t *testing.T) {
	for _, lends := range []bool{false, true} {
		var to stream
		w := NewWriter(&to.Buffer, 1000)
		if lends {
			w = NewWriter(&to, 1000)
		}
		var want []byte
		source := rand.NewChaCha8([32]byte{})
		produce := func(room []byte) {
			_, _ = source.Read(room)
			want = append(want, room...)
		}
		total := 0
		for _, n := range []int{0, 1, 976, directBytes, 3000, directBytes - 1, 100_000} {
			produce(w.Next(24))
			w.Fill(n, produce)
			total += 24 + n
		}
		require.True(t, w.Pending())
		require.Equal(t, lends, to.corked)

		w.Flush()
		require.NoError(t, w.Err())
		require.False(t, w.Pending())
		require.False(t, to.corked)
		require.Len(t, want, total)
		require.Equal(t, want, to.Bytes())
		if lends {
			require.Equal(t, directBytes+100_000, to.lent)
		}
	}
}

func TestWriterSendsNothingAfterAFailure(t *testing.T) {
	to := stream{err: io.ErrClosedPipe}
	w := NewWriter(&to, 1000)
	w.Fill(directBytes, func([]byte) {})
	to.err = nil
	w.Next(4)
	w.Fill(directBytes, func([]byte) {})
	w.Flush()
	require.ErrorIs(t, w.Err(), io.ErrClosedPipe)
	require.Zero(t, to.Len())
}
