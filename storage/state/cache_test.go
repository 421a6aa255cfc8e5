package state

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ram"
)

func TestCacheYieldsToTheText(t *testing.T) {
	d := ram.NewBytes(make([]byte, 8<<20), false)
	s, err := Create(d)
	require.NoError(t, err)
	require.Nil(t, s.ReadCache())
	data := bytes.Repeat([]byte{7}, s.CacheCapacity())
	require.NoError(t, s.WriteCache(data))
	require.Error(t, s.WriteCache(append(data, 7)))
	s, err = Open(d)
	require.NoError(t, err)
	require.True(t, bytes.Equal(data, s.ReadCache()))

	text := bytes.Repeat([]byte{'x'}, int(s.Capacity()))
	for range 2 { // in both slots
		require.NoError(t, s.Save(text))
	}
	s, err = Open(d)
	require.NoError(t, err)
	require.ErrorIs(t, s.WriteCache(data), ErrSpareTaken)
	require.Nil(t, s.ReadCache())
	s, err = Open(d)
	require.NoError(t, err)
	require.True(t, bytes.Equal(text, s.Text()))
}
