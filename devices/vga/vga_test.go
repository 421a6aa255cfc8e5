package vga_test

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/vga"
	"ringo/devices/vga/vgatest"
	"ringo/memory"
	"ringo/memory/memorytest"
)

const home = 0xBF00_0000

const black, blue, green, red, white = 0, 0xFF, 0xFF00, 0xFF_0000, 0xFF_FFFF

type rig struct {
	vgatest.Driver
	t     *testing.T
	space *memory.Space
}

// newRig has blue, green, red and white as colours 1, 2, 4 and 15.
func newRig(t *testing.T, m vgatest.Mode) rig {
	arena, err := memorytest.NewArena(vga.MemorySize + 2<<20)
	require.NoError(t, err)
	space, err := memory.NewSpace(arena, nil, []memory.Slot{{Name: "ram", Size: 4096}}, 0)
	require.NoError(t, err)
	d, err := vga.New(space, home)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, d.Close())
		require.NoError(t, space.Close())
		require.NoError(t, arena.Close())
	})
	r := rig{vgatest.Driver{VGA: d}, t, space}
	r.SetMode(m)
	r.Colour(1, 0, 0, 63)
	r.Colour(2, 0, 63, 0)
	r.Colour(4, 63, 0, 0)
	r.Colour(15, 63, 63, 63)
	return r
}

func pixels(f *vga.Frame, x, y, n int) (rgb []uint32) {
	p := make([]byte, n*vga.PixelSize)
	f.Read(p, x, y)
	for i := range n {
		rgb = append(rgb, binary.LittleEndian.Uint32(p[4*i:])&white)
	}
	return rgb
}

// shows checks the pixels from a position to the right.
func (r rig) shows(x, y int, want ...uint32) {
	r.t.Helper()
	require.Equal(r.t, want, pixels(r.Frame(), x, y, len(want)))
}

func (r rig) hasSize(width, height int) {
	r.t.Helper()
	w, h := r.Frame().Size()
	require.Equal(r.t, [2]int{width, height}, [2]int{w, h})
}

// glyph loads lines of a character into a font, as a BIOS does.
func (r rig) glyph(font, code uint64, lines ...byte) {
	r.Sequencer(2, 4)
	r.Sequencer(4, 7)
	r.Graphics(5, 0)
	r.Graphics(6, 4)
	r.Poke(0xA0000+font+32*code, lines...)
	r.SetMode(vgatest.Text80x25)
}

// planes reads all four at an offset, in a planar mode.
func (r rig) planes(off uint64) (all [4]byte) {
	r.Graphics(5, 0)
	for i := range all {
		r.Graphics(4, byte(i))
		all[i] = r.Peek(0xA0000 + off)
	}
	return all
}

func TestText(t *testing.T) {
	r := newRig(t, vgatest.Text80x25)
	r.glyph(0, 'A', 0, 0x81)
	r.glyph(0, 0xC4, 0, 0x81)
	r.glyph(0x6000, 'A', 0, 0x40)
	r.hasSize(720, 400)
	r.Poke(0xB8000+2*81, 'A', 0x14, 0xC4, 0x14, 'A', 0x9F)
	require.Equal(t, []byte{'A', 0x14, 0xFF}, []byte{r.Peek(0xB8000 + 162), r.Peek(0xB8000 + 163), r.Peek(0xA0000)})
	r.shows(8, 17, black, red, blue, blue, blue, blue, blue, blue, red, blue)
	r.shows(24, 17, blue, red, red, white, blue) // the ninth dot continues a line; bit 7 is no colour

	r.Sequencer(3, 0x24) // bright characters are of font 5
	r.shows(27, 17, blue, white)
	r.shows(9, 17, red, blue)

	r.CRTC(0x0F, 81)
	for y, want := range map[int]uint32{12: blue, 13: red, 14: red, 15: blue} {
		r.shows(12, 16+y, want)
	}
	r.CRTC(0x0A, 0x2D)
	r.shows(12, 16+13, blue)

	r.CRTC(0x0D, 80) // scrolled by a row
	r.shows(9, 1, red, blue)
	r.Attribute(0x13, 0) // and by a dot
	r.shows(8, 1, red, blue)
	r.Sequencer(1, 0x21) // screen off, 8 dots
	r.hasSize(640, 400)
	r.shows(8, 1, black, black)
}

func TestWriteModes(t *testing.T) {
	for name, c := range map[string]struct {
		graphics map[byte]byte
		mapMask  byte
		data     byte
		want     [4]byte
	}{
		"map mask":    {nil, 0b0101, 0x5A, [4]byte{0x5A, 0, 0x5A, 0}},
		"rotate":      {map[byte]byte{3: 1}, 15, 0x03, [4]byte{0x81, 0x81, 0x81, 0x81}},
		"set/reset":   {map[byte]byte{0: 0b0001, 1: 0b0011}, 15, 0x5A, [4]byte{0xFF, 0, 0x5A, 0x5A}},
		"bit mask":    {map[byte]byte{8: 0x0F}, 15, 0x05, [4]byte{0x15, 0x35, 0x55, 0x75}},
		"and":         {map[byte]byte{3: 0x08}, 15, 0x3C, [4]byte{0x10, 0x34, 0x14, 0x38}},
		"or":          {map[byte]byte{3: 0x10}, 15, 0x81, [4]byte{0x93, 0xB5, 0xD7, 0xF9}},
		"xor":         {map[byte]byte{3: 0x18}, 15, 0xFF, [4]byte{0xED, 0xCB, 0xA9, 0x87}},
		"1: latches":  {map[byte]byte{5: 1, 8: 0xFF}, 15, 0xEE, [4]byte{0x12, 0x34, 0x56, 0x78}},
		"2: colour":   {map[byte]byte{5: 2, 8: 0xF0}, 15, 0b0110, [4]byte{0x02, 0xF4, 0xF6, 0x08}},
		"3: as masks": {map[byte]byte{5: 3, 0: 0b1001, 3: 4, 8: 0x3F}, 15, 0x0F, [4]byte{0x32, 0x04, 0x46, 0x78}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, vgatest.Planar640x480)
			for plane, v := range []byte{0x12, 0x34, 0x56, 0x78} {
				r.Sequencer(2, 1<<plane)
				r.Poke(0xA0000, v)
			}
			r.Peek(0xA0000)
			r.Sequencer(2, c.mapMask)
			for i, v := range c.graphics {
				r.Graphics(i, v)
			}
			r.Poke(0xA0001, c.data)
			require.Equal(t, c.want, r.planes(1))
		})
	}
}

func TestPlanar(t *testing.T) {
	r := newRig(t, vgatest.Planar640x480)
	r.hasSize(640, 480)
	const last = 0xA0000 + 80*480 - 1
	for plane, v := range []byte{0x90, 0x50, 0x30, 0x10} {
		r.Sequencer(2, 1<<plane)
		r.Poke(last, v)
	}
	r.shows(632, 479, blue, green, red, white, black)

	r.Graphics(5, 8) // reads compare colours
	r.Graphics(2, 2)
	require.EqualValues(t, 0x40, r.Peek(last))
	r.Graphics(7, 2)
	require.EqualValues(t, 0x50, r.Peek(last))

	r.Colour(0x41, 0x20, 0, 0)
	r.Attribute(0x14, 4)
	r.shows(632, 479, 0x82_0000)
}

func TestChainedAndUnchained(t *testing.T) {
	r := newRig(t, vgatest.Chained320x200)
	r.hasSize(640, 400)
	r.Poke(0xA0000+320*199+315, 1, 2, 4)
	require.EqualValues(t, 2, r.Peek(0xA0000+320*199+316))
	r.shows(629, 399, black, blue, blue, green, green, red, red, black)

	r.Sequencer(4, 6) // mode X
	r.CRTC(0x14, 0)
	r.CRTC(0x17, 0xE3)
	r.Sequencer(2, 0b0010)
	r.Poke(0xA0001, 15)
	r.shows(9, 0, black, white, white, black)

	r.CRTC(0x07, 0) // protected, but for its bit of the line compare
	r.CRTC(0x09, 0x01)
	r.CRTC(0x18, 99)
	r.hasSize(640, 400)
	r.shows(10, 100, white)
}

func TestCGA(t *testing.T) {
	r := newRig(t, vgatest.CGA320x200)
	r.hasSize(640, 400)
	r.Poke(0xBA000+80, 0b00_00_00_01, 0b10_00_00_00) // line 3
	r.shows(5, 6, black, blue, blue, green, green, black)
	r.shows(6, 4, black)
}

func TestDAC(t *testing.T) {
	r := newRig(t, vgatest.Chained320x200)
	r.Colour(255, 0xFF, 2, 3)
	r.Out(0x3C7, 255)
	require.Equal(t, []byte{3, 63, 2, 3, 0}, []byte{r.In(0x3C7), r.In(0x3C9), r.In(0x3C9), r.In(0x3C9), r.In(0x3C9)})
	r.Poke(0xA0000, 0x12)
	r.Out(0x3C6, 0x0F)
	r.shows(0, 0, green)
}

func TestMonochromePortsAndRetrace(t *testing.T) {
	r := newRig(t, vgatest.Text80x25)
	status := r.In(0x3DA)
	require.EqualValues(t, 9, status^r.In(0x3DA))
	r.Out(0x3D4, 1)
	require.Equal(t, []byte{79, 0xFF}, []byte{r.In(0x3D5), r.In(0x3B5)})
	r.Out(0x3C2, 0x66)
	require.Equal(t, []byte{0xFF, 79}, []byte{r.In(0x3D5), r.In(0x3B5)})
}

func TestVBEDepths(t *testing.T) {
	r := newRig(t, vgatest.Planar640x480)
	for depth, two := range map[uint16][]byte{
		8: {4, 2}, 15: {0x00, 0x7C, 0xE0, 0x03}, 16: {0x00, 0xF8, 0xE0, 0x07},
		24: {0, 0, 0xFF, 0, 0xFF, 0}, 32: {0, 0, 0xFF, 0, 0, 0xFF, 0, 0},
	} {
		r.SetVBEMode(800, 600, depth)
		r.hasSize(800, 600)
		r.shows(798, 599, black, black)
		require.NoError(t, r.space.WriteAt(two, home+memory.GPA((800*600-2)*len(two)/2)))
		r.shows(797, 599, black, red, green)
	}
	r.SetVBEMode(1024, 768, 4)
	r.SetVBE(vgatest.Bank, 1)
	r.Sequencer(2, 4)
	r.Poke(0xA0001, 0x40) // line 512
	r.shows(8, 512, black, red, black)
}

func TestVBERegisters(t *testing.T) {
	r := newRig(t, vgatest.Text80x25)
	r.SetVBE(vgatest.ID, 0xB0C0)
	r.SetVBE(vgatest.ID, 0x1234)
	r.SetVBE(vgatest.Enable, 2)
	require.Equal(t, []uint16{0xB0C0, 2560, 1600, 32, 256},
		[]uint16{r.VBE(vgatest.ID), r.VBE(vgatest.Width), r.VBE(vgatest.Height), r.VBE(vgatest.Depth), r.VBE(vgatest.Memory)})

	r.SetVBEMode(0xFFFF, 0xFFFF, 32)
	r.hasSize(vga.MaxWidth, vga.MaxHeight)
	require.Zero(t, r.space.Used(), "clearing takes no memory")

	r.SetVBEMode(640, 480, 32)
	r.SetVBE(vgatest.VirtualWidth, 1024)
	require.EqualValues(t, 4096, r.VBE(vgatest.VirtualHeight))
	r.Fill(100, 3616, 1, 1, red)
	r.SetVBE(vgatest.X, 99)
	r.SetVBE(vgatest.Y, 5000)
	r.shows(0, 0, black, red)

	r.SetVBEMode(640, 480, 32)
	r.Fill(0, 0, 1, 1, red)
	r.SetVBE(vgatest.Enable, 0)
	r.SetVBE(vgatest.Enable, 0x81) // without clearing
	r.shows(0, 0, red)
	r.Reset()
	r.shows(0, 0, black)
}

func TestRegisterBAR(t *testing.T) {
	r := newRig(t, vgatest.Text80x25)
	bar := r.Function().BARs[2].Handler
	var edid [128]byte
	var sum byte
	for i := range edid {
		bar.Read(uint64(i), edid[i:i+1])
		sum += edid[i]
	}
	require.Zero(t, sum)
	require.Equal(t, "\x00\xFF\xFF\xFF\xFF\xFF\xFF\x00", string(edid[:8]))
	require.Equal(t, []int{1280, 800}, []int{int(edid[56]) | int(edid[58]>>4)<<8, int(edid[59]) | int(edid[61]>>4)<<8})
	require.Equal(t, "Ringo\n", string(edid[113:119]))

	bar.Write(0x502, []byte{0, 4})
	bar.Write(0x504, []byte{0, 3, 32, 0})
	bar.Write(0x508, []byte{0x41, 0})
	r.hasSize(1024, 768)
	var p [2]byte
	bar.Read(0x500, p[:])
	require.EqualValues(t, 0xB0C5, devices.Value(p[:]))
	r.Fill(0, 0, 1, 1, red)
	bar.Read(0x41A, p[:1])
	bar.Write(0x400, []byte{0}) // as Linux blanks
	r.shows(0, 0, black)
}

func changed(t *testing.T, w *vga.Watcher) (lines []int) {
	f, err := w.Poll()
	require.NoError(t, err)
	_, height := f.Size()
	for y := range height {
		if f.Changed(y) {
			lines = append(lines, y)
		}
	}
	return lines
}

func TestWatchers(t *testing.T) {
	r := newRig(t, vgatest.Text80x25)
	r.SetVBEMode(1024, 768, 32)
	first, err := r.Watch()
	require.NoError(t, err)
	second, err := r.Watch()
	require.NoError(t, err)
	require.Len(t, changed(t, first), 768)
	require.Len(t, changed(t, second), 768)
	r.Fill(1, 700, 1, 2, red)
	require.Equal(t, []int{700, 701}, changed(t, first))
	r.Fill(1, 5, 1, 1, red)
	require.Equal(t, []int{5}, changed(t, first))
	require.Empty(t, changed(t, first))
	require.Equal(t, []int{5, 700, 701}, changed(t, second))
	r.SetVBE(vgatest.Y, 1)
	require.Len(t, changed(t, first), 768)

	require.NoError(t, second.Close())
	require.NoError(t, r.Close())
	_, err = first.Poll()
	require.ErrorIs(t, err, vga.ErrClosed)
	require.NoError(t, first.Close())
	_, err = r.Watch()
	require.ErrorIs(t, err, vga.ErrClosed)
}

func TestWatchedTextBlinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, vgatest.Text80x25)
		r.glyph(0, 'A', 0x80)
		w, err := r.Watch()
		require.NoError(t, err)
		require.Len(t, changed(t, w), 400)
		require.Empty(t, changed(t, w))
		r.Poke(0xB8000, 'A', 0x84)
		for _, want := range []uint32{red, black, red} {
			f, err := w.Poll()
			require.NoError(t, err)
			require.True(t, f.Changed(0))
			require.Equal(t, []uint32{want, want}, append(pixels(f, 0, 0, 1), pixels(f, 0, 13, 1)...), "text and cursor")
			time.Sleep(500 * time.Millisecond)
		}
	})
}

func TestState(t *testing.T) {
	r := newRig(t, vgatest.Planar640x480)
	r.SetVBEMode(800, 600, 4)
	r.Poke(0xA0000, 0x5A)
	r.Peek(0xA0000)
	r.Out(0x3C9, 7)
	devtest.RoundTrip(t, r, newRig(t, vgatest.Text80x25))
	devtest.Golden(t, "testdata/vga-1.state", r, newRig(t, vgatest.Text80x25))
}

// FuzzAccesses renders, saves and restores whatever accesses make of a mode.
func FuzzAccesses(f *testing.F) {
	for mode := range byte(5) {
		f.Add(mode, []byte{0x81, 0x24, 0, 0x0C, 0xFF, 0x81, 0x24, 0, 0x13, 0xFF, 0x8D, 0x10, 5, 0xFF, 0xFF, 0x8D, 0x12, 5, 0xFF, 0xFF})
		f.Add(mode, []byte{0x8D, 0x0C, 5, 0xFF, 0xFF, 0x8D, 0x08, 5, 1, 0, 0x8D, 0x0A, 5, 0xFF, 0xFF, 0x8B, 0xF8, 0xFF, 1, 2, 3, 4, 5, 6, 7, 8})
	}
	f.Fuzz(func(t *testing.T, mode byte, data []byte) {
		r := newRig(t, []vgatest.Mode{vgatest.Text80x25, vgatest.CGA320x200, vgatest.Planar640x480, vgatest.Chained320x200}[mode%4])
		if mode > 3 {
			r.SetVBEMode(640, 480, uint16(mode))
		}
		w, err := r.Watch()
		require.NoError(t, err)
		changed(t, w)
		devtest.Hammer(data, []devtest.Region{
			{Handler: r.Ports(), Size: vga.PortSize}, {Handler: r.VBEPorts(), Size: vga.VBEPortSize},
			{Handler: r.Window(), Size: vga.WindowSize}, {Handler: r.Function().BARs[2].Handler, Size: 0x600},
		}, func(uint8) { changed(t, w) })
		changed(t, w)
		frame := r.Frame()
		width, height := frame.Size()
		require.True(t, width > 0 && width <= vga.MaxWidth && height > 0 && height <= vga.MaxHeight)
		pixels(frame, 0, 0, width)
		pixels(frame, 0, height-1, width)
		devtest.RoundTrip(t, r, newRig(t, vgatest.Text80x25))
	})
}
