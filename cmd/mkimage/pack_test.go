package main

import (
	"bytes"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/require"

	"ringo/boot/entry"
)

func TestPack(t *testing.T) {
	p := entry.Payload{Data: bytes.Repeat([]byte("some words of code "), 1000), Size: 1 << 20}
	require.NoError(t, packLZ4(&p))
	require.Less(t, len(p.Packed), len(p.Data)/10)
	back := make([]byte, len(p.Data))
	n, err := lz4.UncompressBlock(p.Packed, back)
	require.NoError(t, err)
	require.Equal(t, p.Data, back[:n])

	p = entry.Payload{Data: p.Data[:2*pageSize], Size: 2 * pageSize}
	require.NoError(t, packLZ4(&p))
	require.Nil(t, p.Packed, "there is no bss to unpack it from")
}

// FuzzPack: the rewritten block is valid LZ4 of the same data.
func FuzzPack(f *testing.F) {
	f.Add(repetitive(1 << 18))
	for n := 100; n < 132; n++ {
		f.Add(make([]byte, n))
		f.Add(repetitive(10 * n))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		p := entry.Payload{Data: data, Size: uint64(len(data)) + 1<<20}
		require.NoError(t, packLZ4(&p))
		if p.Packed == nil {
			return
		}
		back := make([]byte, len(data))
		n, err := lz4.UncompressBlock(p.Packed, back)
		require.NoError(t, err)
		require.Equal(t, data, back[:n])
	})
}
