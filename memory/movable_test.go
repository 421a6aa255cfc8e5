package memory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

const videoHome, first, second = 0x4000_0000, 0x8000_0000, 0x9000_0000

func addVideo(t *testing.T, s *memory.Space) *memory.Movable {
	m, err := s.AddMovable(memory.Slot{Name: "video", GPA: videoHome, Size: 4 << 20})
	require.NoError(t, err)
	return m
}

func TestMovableKeepsItsContent(t *testing.T) {
	m := newMachine(t, 32<<20, 0, ram(0, 2<<20))
	video := addVideo(t, m.Space)
	require.EqualValues(t, 2<<20, m.Size(), "it is no RAM")
	require.ErrorIs(t, m.Fault(first, memory.Read), memory.ErrNotRAM)
	require.NoError(t, video.MoveTo(first))
	require.ErrorIs(t, m.Fault(videoHome, memory.Read), memory.ErrNotRAM, "no vCPU reaches its home")
	frame := m.touch(t, first+0x20_1000, true)
	require.NoError(t, m.WriteAt([]byte("a pixel."), first+0x20_1000))

	require.NoError(t, video.MoveTo(second))
	_, mapped := m.table.Lookup(first + 0x20_1000)
	require.False(t, mapped)
	require.Equal(t, frame, m.touch(t, second+0x20_1000, false))
	got := make([]byte, 8)
	for _, at := range []memory.GPA{second, videoHome} {
		require.NoError(t, m.ReadAt(got, at+0x20_1000))
		require.Equal(t, "a pixel.", string(got))
	}
	require.ErrorIs(t, m.ReadAt(got, first+0x20_1000), memory.ErrNotRAM)

	for _, taken := range []memory.GPA{0, videoHome + 2<<20} {
		require.ErrorIs(t, video.MoveTo(taken), memory.ErrOverlap)
	}
	require.ErrorIs(t, m.Fault(second, memory.Read), memory.ErrNotRAM, "a refused move leaves no aperture")
	require.NoError(t, video.MoveTo(first))
	m.touch(t, first, true)
	m.end(t)
}

func TestMovableIsLoggedAtItsHome(t *testing.T) {
	for name, g := range map[string]*guest{"protected": newGuest(t, 32<<20, ram(0, 2<<20)), "noted": newLoggedGuest(t, 32<<20, ram(0, 2<<20))} {
		video := addVideo(t, g.Space)
		require.NoError(t, video.MoveTo(first))
		g.write(t, first)
		log, err := g.NewDirtyLog(name)
		require.NoError(t, err)
		require.NoError(t, log.Start())
		c := consumer{log: log, to: 1 << 40, started: true, want: map[memory.GPA]bool{}}
		for range 3 {
			g.write(t, first+0x3000)
			c.wrote(videoHome+0x3000, 1)
			c.harvest(t)
		}
		g.write(t, first+0x3000) // noted, and not collected before the move
		require.NoError(t, video.MoveTo(second))
		c.wrote(videoHome, 4<<20)
		c.harvest(t)
		g.write(t, second+0x5000)
		c.wrote(videoHome+0x5000, 1)
		c.harvest(t)

		require.ErrorIs(t, g.AddSlot(ram(1<<32, 2<<20)), memory.ErrStarted)
		require.NoError(t, log.Stop())
		require.ErrorIs(t, g.AddSlot(ram(second, 2<<20)), memory.ErrOverlap)
		require.NoError(t, g.AddSlot(ram(1<<32, 2<<20)))
		g.write(t, 1<<32)
		require.EqualValues(t, 4<<20, g.Size())
	}
}
