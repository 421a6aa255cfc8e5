package layer_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/layer"
	"ringo/storage/ram"
)

const mib = 1 << 20

func TestStreamMergesAdjacentWrites(t *testing.T) {
	content, want := make([]byte, 4*mib), make([]byte, 4*mib)
	d := &faulty.Injector{Disk: ram.NewBytes(content, false)}
	s, part := layer.NewStream(d), make([]byte, 96<<10)
	for at := mib / 2; at+len(part) <= len(want); at += len(part) {
		if at/mib == 2 {
			continue
		}
		copy(part, bytes.Repeat([]byte{byte(at >> 15)}, len(part)))
		copy(want[at:], part)
		require.NoError(t, s.WriteAt(part, uint64(at)))
	}
	require.NoError(t, s.Wait())
	require.True(t, bytes.Equal(want, content))
	require.EqualValues(t, 3, d.Count(block.Write).Requests)
}

func TestStreamWritesNothingAfterAnError(t *testing.T) {
	d := &faulty.Injector{Disk: ram.NewBytes(make([]byte, 4*mib), false)}
	s, data := layer.NewStream(d), make([]byte, mib)
	d.Fail(block.ErrNoSpace)
	require.NoError(t, s.WriteAt(data, 0))
	d.Fail(nil)
	require.ErrorIs(t, s.WriteAt(data, mib), block.ErrNoSpace)
	require.ErrorIs(t, s.Wait(), block.ErrNoSpace)
	require.EqualValues(t, 1, d.Count(block.Write).Requests)
}
