package state

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// Neither the newest text nor the one before it is ever overwritten.
func TestSpareGivesWayToTexts(t *testing.T) {
	d := ram.NewBytes(make([]byte, MinSize), false)
	s, err := Create(d)
	require.NoError(t, err)
	spare := bytes.Repeat([]byte{0xEE}, int(s.SpareSize()))
	room := int(s.Capacity() - s.SpareSize())
	for _, step := range []struct {
		length int
		free   bool
	}{{room, true}, {room + 1, true}, {room + 1, false}, {1, false}, {1, true}, {room, true}} { // to the second slot first
		text := bytes.Repeat([]byte{'a'}, step.length)
		require.NoError(t, s.Save(text))
		for range 2 { // as it runs on, and after a restart
			if err := s.WriteSpare(spare, 0); step.free != (err == nil) {
				require.Failf(t, "wrong answer", "text of %d bytes in slot %d: %v", step.length, s.at, err)
			}
			s, err = Open(d)
			require.NoError(t, err)
			require.Equal(t, text, s.Text())
		}
	}
	got := make([]byte, len(spare))
	require.NoError(t, s.ReadSpare(got, 0))
	require.Equal(t, spare, got)
	require.ErrorIs(t, s.WriteSpare(spare, unit), block.ErrRange)
}
