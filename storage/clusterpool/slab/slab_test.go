package slab

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/disktest"
	"ringo/storage/ram"
)

var update = flag.Bool("update", false, "write the golden files")

const small = Size(MinSize)

var examplePool = &catalog.Pool{Name: "p", Slab: MinSize, Sector: 512}

func spanOn(lun catalog.ID, first, count uint32) catalog.Run {
	return catalog.Run{LUN: lun, First: first, Count: count}
}

// example is a LUN with a volume of two slabs.
func example(t *testing.T) (data []byte, rebuild func() []Found, l *Leg, h *LegHeader) {
	data = make([]byte, small.Offset(4))
	d := ram.NewBytes(data, false)
	lun := func(catalog.ID) block.Disk { return d }
	l = NewLeg(examplePool, 7, 2)
	l.SetRuns([]catalog.Run{spanOn(5, 3, 1), spanOn(5, 1, 1)}, lun)
	h = &LegHeader{
		Name: "v", Size: 1 << 30, Copies: 2, Extent: 1 << 16, Base: 6, Sealed: true,
		Generation: Generation{1, 20, 3}, Current: []uint32{2}, Definition: "name: vm\n",
	}
	require.NoError(t, l.Label(0, 2, 1, 19))
	require.NoError(t, l.WriteHeader(h))
	return data, func() []Found {
		found, err := Rebuild(examplePool, []*catalog.LUN{{ID: 5, Name: "x/1", Slabs: 4}}, lun, nil)
		require.NoError(t, err)
		return found
	}, l, h
}

func TestGolden(t *testing.T) {
	data, rebuild, _, h := example(t)
	header, d := &Header{Cluster: 9, LUN: 5, WWN: "61", Pool: 1, PoolName: "p", Slab: small, Copies: 2, Era: 1}, ram.NewBytes(data, false)
	require.NoError(t, header.Write(d))
	// The offsets are part of the format.
	disktest.Golden(t, "lun-header-1", data[32<<10:][:unit], *update)
	disktest.Golden(t, "label-1", data[1<<20+1*unit:][:unit], *update)
	disktest.Golden(t, "label-1", data[3<<20+1*unit:][:unit], false)
	disktest.Golden(t, "leg-header-1", data[8<<20+32<<10:][:unit], *update)

	read, err := ReadHeader(d)
	require.NoError(t, err)
	require.Equal(t, header, read)
	found := rebuild()
	require.Len(t, found, 1)
	require.Equal(t, h.Description, found[0].Description)
	require.Equal(t, h.Definition, found[0].Definition)
	require.Equal(t, []catalog.Leg{{Number: 2, Domain: "SAN x", State: catalog.Current, Runs: []catalog.Run{spanOn(5, 3, 1), spanOn(5, 1, 1)}}}, found[0].Legs)
}

func TestRebuildAfterDamage(t *testing.T) {
	data, rebuild, l, h := example(t)
	h.Current = []uint32{2, 3}
	require.NoError(t, l.WriteHeader(h))
	data[small.labelOffset(1, 0)+30]++
	require.EqualValues(t, 2, rebuild()[0].Length, "one copy of a label is enough")
	require.Equal(t, []uint32{3}, rebuild()[0].Missing)

	data[small.Offset(3)+100]++
	require.Equal(t, []uint32{3}, rebuild()[0].Missing, "one slot of a header is enough")
	data[small.Offset(3)+slotSize+100]++
	require.ErrorIs(t, rebuild()[0].Damage, ErrDamaged)
	require.NoError(t, l.Unlabel(1, 21))
	require.Empty(t, rebuild())
}

// endOfLeg is the sectors around the border of a leg's two slabs.
type endOfLeg struct {
	block.Disk
	luns [2]block.Disk
}

func (e *endOfLeg) Info() block.Info {
	info := e.Disk.Info()
	info.Size = 64 << 10
	return info
}

func (e *endOfLeg) Submit(queue int, batch []*block.Request) {
	info := e.Info()
	for _, r := range batch {
		if err := info.Check(r); err != nil {
			r.Finish(err, false)
		} else {
			e.Disk.Submit(queue, []*block.Request{r})
		}
	}
}

func (e *endOfLeg) NextData(at uint64) (start, length uint64) { return block.AllData(e, at) }

func (e *endOfLeg) Close() error { return e.luns[0].Close() }

func TestLegIsADisk(t *testing.T) {
	const around = 32 << 10
	data := [2][]byte{make([]byte, small.Offset(2)), make([]byte, small.Offset(1))}
	disktest.Model(t, func(*rapid.T) disktest.Subject {
		clear(data[0][small.Offset(2)-around:])
		clear(data[1][small.Offset(0):][:around])
		luns := [2]block.Disk{ram.NewBytes(data[0], false), ram.NewBytes(data[1], false)}
		l := NewLeg(examplePool, 7, 1)
		l.SetRuns([]catalog.Run{spanOn(0, 1, 1), spanOn(1, 0, 1)}, func(id catalog.ID) block.Disk { return luns[id] })
		return disktest.Subject{Disk: &endOfLeg{l.From(MinSize - around), luns}, Content: make([]byte, 2*around)}
	})
}

func TestSlabsAndLabelsDoNotOverlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, size := Size(MinSize<<rapid.IntRange(0, 8).Draw(t, "shift")), rapid.Uint64Range(0, 1<<41).Draw(t, "size")
		n := s.Count(size)
		require.Greater(t, s.Offset(n)+uint64(s), size)
		if n > 0 {
			require.LessOrEqual(t, s.Offset(n-1)+uint64(s), size)
			first := (n - 1) / zoneSlabs * zoneSlabs
			require.LessOrEqual(t, s.labelOffset(n-1, 1)+unit, s.Offset(first))
			require.True(t, first == 0 || s.labelOffset(first, 0) >= s.Offset(first-1)+uint64(s))
		}
	})
}

// Release 0.4 wrote the file, which never changes. It is the header of example, for an HA VM with a mark.
func TestHeaderOfRelease6a4c0055HasTheMark(t *testing.T) {
	data, rebuild, l, h := example(t)
	h.Identity, h.Defined = "K4ZQ7M2XW5TBN3HJ6RDLVCYAEP", LogPosition{Era: 1, Index: 41}
	require.NoError(t, l.WriteHeader(h))
	disktest.Golden(t, "leg-header-6a4c0055", data[8<<20+32<<10:][:unit], false)
	require.Equal(t, h.Identity, rebuild()[0].Identity)
}
