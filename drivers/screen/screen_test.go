package screen

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// info makes a screen_info of 160 by 64 pixels, with 168 in memory.
func info() []byte {
	b := make([]byte, 64)
	b[infoKind] = kindEFI
	for at, v := range map[int]uint16{infoWidth: 160, infoHeight: 64, infoDepth: 32, infoLine: 168 * 4} {
		binary.LittleEndian.PutUint16(b[at:], v)
	}
	binary.LittleEndian.PutUint32(b[infoBase:], 0x8000_0000)
	binary.LittleEndian.PutUint32(b[infoBaseHigh:], 0x40)
	b[infoFeatures] = baseIsLong
	b[infoRed], b[infoGreen], b[infoBlue] = 16, 8, 0
	return b
}

func TestParse(t *testing.T) {
	f, err := parse(info())
	require.NoError(t, err)
	require.Equal(t, &framebuffer{mapping: mapping{0x40_8000_0000, 168 * 64 * 4}, width: 160, height: 64, line: 168, red: 16, green: 8}, f)

	require.Equal(t, "framebuffer at 4080000000, 160 by 64 pixels", about(info()))

	f, err = parse(make([]byte, 64))
	require.NoError(t, err)
	require.Nil(t, f, "text mode, or nothing is known")
	require.Contains(t, about(make([]byte, 64)), "text mode")
	for name, c := range map[string]struct {
		at    int
		value byte
	}{
		"16 bits": {infoDepth, 16}, "no width": {infoWidth, 0}, "short lines": {infoLine + 1, 0}, "red nowhere": {infoRed, 32},
	} {
		b := info()
		b[c.at] = c.value
		_, err := parse(b)
		require.ErrorIs(t, err, ErrNone, name)
	}
}

// open makes a screen over memory of the test.
func open(t *testing.T) (*Screen, []uint32) {
	f, err := parse(info())
	require.NoError(t, err)
	pixels := make([]uint32, f.size/4)
	return newScreen(newGraphics(f, pixels)), pixels
}

func TestGraphics(t *testing.T) {
	s, pixels := open(t)
	columns, rows := s.Size()
	require.Equal(t, []int{20, 4}, []int{columns, rows})
	s.Show([]Row{{}, {Text: " I", Style: Failure}})

	// The letter is a stem: the most of its ink is in the middle of its cell.
	ink := func(x int) (n int) {
		for y := 16; y < 32; y++ {
			if pixels[y*168+x] != 0 {
				n++
			}
		}
		return n
	}
	require.Zero(t, ink(7))
	require.GreaterOrEqual(t, max(ink(11), ink(12)), 8)
	require.Zero(t, ink(16))
	red := 0
	for _, p := range pixels {
		if p>>16 > p&0xff {
			red++
		}
	}
	require.Greater(t, red, 10, "failures are red")

	s.Show(nil)
	require.Equal(t, make([]uint32, len(pixels)), pixels)
}

// TestShowDrawsChanges: framebuffers are slow.
func TestShowDrawsChanges(t *testing.T) {
	s, pixels := open(t)
	s.Show([]Row{{Text: "one"}, {Text: "two"}})
	clear(pixels)
	s.Show([]Row{{Text: "one"}, {Text: "twX"}})
	for i, p := range pixels {
		x, y := i%168, i/168
		if p != 0 {
			require.True(t, y >= 16 && y < 32 && x >= 16 && x < 24, "%d, %d", x, y)
		}
	}
}

func TestText(t *testing.T) {
	cells := make([]uint16, textColumns*textRows)
	s := newScreen(newText(cells))
	s.Show([]Row{{Text: "é" + strings.Repeat("x", 100), Style: Status}, {Text: "y"}})
	require.EqualValues(t, 0x1f00|'?', cells[0])
	require.EqualValues(t, 0x1f00|'x', cells[79])
	require.EqualValues(t, 0x0700|'y', cells[80])
	require.EqualValues(t, 0x0700|' ', cells[81])
}

// TestLargeScreen: characters stay readable.
func TestLargeScreen(t *testing.T) {
	b := info()
	binary.LittleEndian.PutUint16(b[infoWidth:], 3840)
	binary.LittleEndian.PutUint16(b[infoHeight:], 2160)
	binary.LittleEndian.PutUint16(b[infoLine:], 3840*4)
	f, err := parse(b)
	require.NoError(t, err)
	s := newScreen(newGraphics(f, make([]uint32, f.size/4)))
	columns, rows := s.Size()
	require.Equal(t, []int{240, 67}, []int{columns, rows})
	s.Show([]Row{{Text: strings.Repeat("W", 300)}, {}})
}
