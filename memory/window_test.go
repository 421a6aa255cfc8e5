package memory_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
)

// TestWindowIsTheGuestsMemory: in a window over pages that lie apart in the
// host, each accessor finds the bytes that ReadAt does.
func TestWindowIsTheGuestsMemory(t *testing.T) {
	m := newMachine(t, 16*mib, 0, ram(mib, mib), ram(2*mib, 4*mib))
	defer m.end(t)
	const start = 2*mib - 4096 - 2
	w, err := m.NewWindows(memory.Range{GPA: start, Size: 8196}, memory.Range{GPA: 3 * mib, Size: 8})
	require.NoError(t, err)
	section, err := w.Open()
	require.NoError(t, err)
	a, b := w.At(0), w.At(1)
	a.Store16(0, 0x1122)
	a.Store32(2, 0x33445566)
	a.Store64(4098, 0x778899AA_BBCCDDEE)
	b.Store64(0, 5)
	require.EqualValues(t, 0x1122, a.Load16(0))
	require.EqualValues(t, 0x5566, a.Load16(2))
	require.EqualValues(t, 0x3344, a.Load16(4))
	require.EqualValues(t, 0x33445566, a.Load32(2))
	require.EqualValues(t, 0x778899AA_BBCCDDEE, a.Load64(4098))
	a.Store64(4106, 7)
	first, second := a.LoadPair(4098)
	require.Equal(t, [2]uint64{0x778899AA_BBCCDDEE, 7}, [2]uint64{first, second})
	m.Leave(section)
	p := make([]byte, 8196)
	require.NoError(t, m.ReadAt(p, start))
	require.EqualValues(t, 0x1122, binary.LittleEndian.Uint16(p))
	require.EqualValues(t, 0x33445566, binary.LittleEndian.Uint32(p[2:]))
	require.EqualValues(t, 0x778899AA_BBCCDDEE, binary.LittleEndian.Uint64(p[4098:]))
	require.NoError(t, m.ReadAt(p[:8], 3*mib))
	require.EqualValues(t, 5, binary.LittleEndian.Uint64(p))
}

// TestWindowFollowsFrames: a window finds the new frame after the old one was
// given back, and does not hold that.
func TestWindowFollowsFrames(t *testing.T) {
	m := newMachine(t, 16*mib, 0, ram(0, 8*mib))
	defer m.end(t)
	w, err := m.NewWindows(memory.Range{GPA: 4 * mib, Size: 4096})
	require.NoError(t, err)
	write := func(v uint64) {
		section, err := w.Open()
		require.NoError(t, err)
		w.At(0).Store64(8, v)
		m.Leave(section)
	}
	write(1)
	require.NoError(t, m.Discard(4*mib, 2*mib))
	require.NoError(t, m.Populate(6*mib, 4096), "takes the frame that was free")
	write(2)
	v, ok := m.Load64(4*mib + 8)
	require.True(t, ok)
	require.EqualValues(t, 2, v)
}

func TestWindowRefuses(t *testing.T) {
	m := newMachine(t, 4*mib, 0, ram(0, mib), rom(mib, mib))
	defer m.end(t)
	_, err := m.NewWindows(memory.Range{GPA: mib - 8, Size: 16})
	require.ErrorIs(t, err, memory.ErrReadOnly)
	_, err = m.NewWindows(memory.Range{GPA: 2*mib - 8, Size: 16})
	require.ErrorIs(t, err, memory.ErrReadOnly)
	_, err = m.NewWindows(memory.Range{GPA: 1<<64 - 8, Size: 16})
	require.ErrorIs(t, err, memory.ErrNotRAM)
}

func TestWindowMarksDirty(t *testing.T) {
	m := newMachine(t, 4*mib, 0, ram(0, mib))
	defer m.end(t)
	log, err := m.NewDirtyLog("test")
	require.NoError(t, err)
	require.NoError(t, log.Start())
	w, err := m.NewWindows(memory.Range{GPA: 0x1FF8, Size: 0x2000})
	require.NoError(t, err)
	section, err := w.Open()
	require.NoError(t, err)
	w.At(0).Store64(0, 1)
	w.At(0).Store32(16, 1)
	w.At(0).Store16(0x1010, 1)
	m.Leave(section)
	var dirty []memory.GPA
	require.NoError(t, log.Harvest(func(g memory.GPA) { dirty = append(dirty, g) }))
	require.Equal(t, []memory.GPA{0x1000, 0x2000, 0x3000}, dirty)
	require.NoError(t, log.Stop())
}

func TestPinsAreUsedAgain(t *testing.T) {
	m := newMachine(t, 16*mib, 0, ram(mib, mib), ram(2*mib, 4*mib))
	defer m.end(t)
	var p memory.Pins
	log, err := m.NewDirtyLog("test")
	require.NoError(t, err)
	require.NoError(t, log.Start())
	use := func() {
		require.NoError(t, p.Add(m.Space, 2*mib-4, 4096, true))
		require.NoError(t, p.Add(m.Space, 3*mib, 16, false))
		copy(p.Pieces()[0], "abcd")
		copy(p.Pieces()[1], "efgh")
		p.Release()
	}
	use()
	got := make([]byte, 8)
	require.NoError(t, m.ReadAt(got, 2*mib-4))
	require.Equal(t, "abcdefgh", string(got))
	var dirty []memory.GPA
	require.NoError(t, log.Harvest(func(g memory.GPA) { dirty = append(dirty, g) }))
	require.Equal(t, []memory.GPA{2*mib - 4096, 2 * mib}, dirty, "not what was only read")
	require.NoError(t, log.Stop())

	require.NoError(t, p.Add(m.Space, 3*mib, 16, false))
	require.ErrorIs(t, m.Discard(2*mib, 2*mib), memory.ErrPinned)
	p.Release()
	require.ErrorIs(t, p.Add(m.Space, 6*mib-4, 8, false), memory.ErrNotRAM)
	require.Empty(t, p.Pieces())
	require.NoError(t, m.Discard(2*mib, 2*mib))
	require.NoError(t, m.Populate(2*mib, 4096))
	require.Zero(t, testing.AllocsPerRun(50, func() {
		_ = p.Add(m.Space, 2*mib, 4096, true)
		p.Release()
	}))
}

// BenchmarkPins is what the data of a request costs.
func BenchmarkPins(b *testing.B) {
	m := newMachine(b, 16*mib, 0, ram(0, 8*mib))
	var p memory.Pins
	b.ReportAllocs()
	for b.Loop() {
		_ = p.Add(m.Space, 4*mib, 4096, true)
		p.Release()
	}
}

func BenchmarkWindow(b *testing.B) {
	m := newMachine(b, 16*mib, 0, ram(0, 8*mib))
	w, _ := m.NewWindows(memory.Range{GPA: mib, Size: 4096})
	b.ReportAllocs()
	for b.Loop() {
		section, _ := w.Open()
		_ = w.At(0).Load32(8)
		m.Leave(section)
	}
}

// A frame's sender recovers from such a panic. The freed frame may belong to another VM by then.
func TestAPanicLeavesNoFreedFrameInAWindow(t *testing.T) {
	frames := &memorytest.Faulty{Arena: newArena(t, 16*mib)}
	s, err := memory.NewSpace(frames, nil, []memory.Slot{ram(0, mib)}, 0)
	require.NoError(t, err)
	w, err := s.NewWindows(memory.Range{GPA: 0, Size: 2 * pageSize})
	require.NoError(t, err)
	section, err := w.Open()
	require.NoError(t, err)
	s.Leave(section)

	require.NoError(t, s.Discard(pageSize, pageSize))
	require.True(t, frames.PanicAfter(0, func() { w.TryOpen() }))
	_, opened := w.TryOpen()
	require.False(t, opened, "its second page has no frame")
}
