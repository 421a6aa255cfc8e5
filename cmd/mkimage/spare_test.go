package main

import (
	"bytes"
	"debug/elf"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/entry"
)

func TestTrim(t *testing.T) {
	other := elf.Symbol{Name: "main.x", Value: 0x1000, Size: 0x1000}
	last := elf.Symbol{Name: spare, Value: 0x2000, Size: 0x3000}
	masks := elf.Symbol{Name: lazyMasks, Value: 0x5000}
	for name, c := range map[string]struct {
		symbols     []elf.Symbol
		end, newEnd uint64
		rest        entry.Segment
	}{
		"it is last":        {symbols: []elf.Symbol{other, last}, end: 0x5000, newEnd: 0x2000},
		"something follows": {symbols: []elf.Symbol{other, last}, end: 0x6000, newEnd: 0x6000},
		"it is not linked":  {symbols: []elf.Symbol{other}, end: 0x2000, newEnd: 0x2000},
		"the masks follow": {
			symbols: []elf.Symbol{other, last, masks}, end: 0x5600, newEnd: 0x2000,
			rest: entry.Segment{Virt: 0x5000, Size: 0x600, Flags: entry.SegmentR | entry.SegmentW},
		},
	} {
		newEnd, rest := trim(c.symbols, c.end)
		require.Equal(t, c.newEnd, newEnd, name)
		require.Equal(t, c.rest, rest, name)
	}
}

func TestTheMasksBehindTheSpareGetASegmentBeyondTheImage(t *testing.T) {
	const spareAt, spareSize, masksSize = dataVirt + pageSize, 32 << 20, 0x600
	f, err := elf.NewFile(bytes.NewReader(makeELF(t, imageVirt,
		load{virt: imageVirt, data: repetitive(pageSize), flags: rx},
		load{virt: dataVirt, data: repetitive(pageSize), memsz: pageSize + spareSize + masksSize, flags: rw})))
	require.NoError(t, err)
	symbols := []elf.Symbol{{Name: spare, Value: spareAt, Size: spareSize}, {Name: lazyMasks, Value: spareAt + spareSize}}

	p, err := flattenWithoutSpare(f.Progs, f.Entry, symbols)
	require.NoError(t, err)
	require.EqualValues(t, spareAt, p.Virt+p.Size)
	require.Contains(t, p.Segments, entry.Segment{Virt: spareAt + spareSize, Size: masksSize, Flags: entry.SegmentR | entry.SegmentW})
}
