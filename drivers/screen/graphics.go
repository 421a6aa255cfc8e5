package screen

import (
	"encoding/binary"
	"fmt"
	"image"

	"golang.org/x/image/font/inconsolata"

	"ringo/memory"
	"ringo/nucleus"
)

// Offsets in screen_info.
const (
	infoKind     = 0x0f
	infoWidth    = 0x12
	infoHeight   = 0x14
	infoDepth    = 0x16
	infoBase     = 0x18
	infoLine     = 0x24
	infoRed      = 0x27
	infoGreen    = 0x29
	infoBlue     = 0x2b
	infoFeatures = 0x36
	infoBaseHigh = 0x3a

	kindVESA   = 0x23
	kindEFI    = 0x70
	baseIsLong = 1 << 1

	// maxSide bounds what is believed of a screen.
	maxSide = 16 << 10
)

// framebuffer is memory with 32 bits for each pixel.
type framebuffer struct {
	mapping
	width, height    int
	line             int // pixels from one line to the next
	red, green, blue int // first bits
}

// parse reads screen_info. It gives nil if the screen is in text mode, or if nothing
// is said of it.
func parse(info []byte) (*framebuffer, error) {
	kind := info[infoKind]
	if kind != kindVESA && kind != kindEFI {
		return nil, nil
	}
	u16 := func(at int) int { return int(binary.LittleEndian.Uint16(info[at:])) }
	u32 := func(at int) uint64 { return uint64(binary.LittleEndian.Uint32(info[at:])) }
	f := &framebuffer{
		width: u16(infoWidth), height: u16(infoHeight), line: u16(infoLine) / 4,
		red: int(info[infoRed]), green: int(info[infoGreen]), blue: int(info[infoBlue]),
	}
	base := u32(infoBase)
	if u32(infoFeatures)&baseIsLong != 0 {
		base |= u32(infoBaseHigh) << 32
	}
	f.mapping = mapping{memory.HPA(base), uint64(f.line) * uint64(f.height) * 4}
	switch {
	case u16(infoDepth) != 32:
		return nil, fmt.Errorf("%w: the framebuffer has %d bits for a pixel, Ringo writes 32", ErrNone, u16(infoDepth))
	case base == 0 || f.width < cellWidth || f.height < cellHeight || f.width > maxSide || f.height > maxSide || f.line < f.width,
		f.red > 24 || f.green > 24 || f.blue > 24:
		return nil, fmt.Errorf("%w: the boot loader describes a framebuffer at %#x with %d by %d pixels, %d in memory", ErrNone, base, f.width, f.height, f.line)
	}
	return f, nil
}

// About returns what the boot loader has told of the screen, for a report.
func About() string {
	info := nucleus.Screen()
	return about(info[:])
}

// Framebuffer returns the address of the screen's pixels; 0 in text mode.
func Framebuffer() memory.HPA {
	info := nucleus.Screen()
	if f, _ := parse(info[:]); f != nil { // else Ringo does not use it
		return f.at
	}
	return 0
}

func about(info []byte) string {
	f, err := parse(info)
	switch {
	case err != nil:
		return err.Error()
	case f == nil:
		return "the VGA's text mode, if there is one: no framebuffer is named"
	}
	return fmt.Sprintf("framebuffer at %x, %d by %d pixels", f.at, f.width, f.height)
}

// The font, and the part of a glyph's picture that is its cell.
const (
	cellWidth  = 8
	cellHeight = 16
)

var font = inconsolata.Regular8x16

// graphics draws characters on a framebuffer. Large screens have large pixels.
type graphics struct {
	*framebuffer
	pixels []uint32
	scale  int
	shades [256]*[256]uint32 // by style: colours from background to character
	line   []uint32          // one line of a cell
}

func newGraphics(f *framebuffer, pixels []uint32) *graphics {
	clear(pixels)
	g := &graphics{framebuffer: f, pixels: pixels, scale: max(1, f.height/1000)}
	g.line = make([]uint32, cellWidth*g.scale)
	return g
}

// colours returns the shades of a style, and computes them on first use.
func (g *graphics) colours(s Style) *[256]uint32 {
	if g.shades[s] != nil {
		return g.shades[s]
	}
	all := new([256]uint32)
	paper, ink := papers[s.attribute()>>4&7], inks[s.attribute()&15]
	for a := range uint32(256) {
		part := func(shift int) uint32 {
			from, to := paper>>shift&0xff, ink>>shift&0xff
			return (from*(255-a) + to*a) / 255
		}
		all[a] = part(16)<<g.red | part(8)<<g.green | part(0)<<g.blue
	}
	g.shades[s] = all
	return all
}

func (g *graphics) size() (columns, rows int) {
	return g.width / (cellWidth * g.scale), g.height / (cellHeight * g.scale)
}

func (g *graphics) draw(column, row int, ch rune, style Style) {
	picture, colours := glyph(ch), g.colours(style)
	for y := range cellHeight {
		for x := range g.line {
			shade := uint8(0)
			at := x / g.scale
			if picture != nil {
				shade = picture[y*font.Width+at]
			}
			g.line[x] = colours[shade]
		}
		for n := range g.scale {
			at := (row*cellHeight+y)*g.scale + n
			copy(g.pixels[at*g.framebuffer.line+column*len(g.line):], g.line)
		}
	}
}

// glyph gives the picture of a character, a byte for each pixel; nil is a blank.
func glyph(ch rune) []uint8 {
	if ch == ' ' {
		return nil
	}
	for _, r := range font.Ranges {
		if ch >= r.Low && ch < r.High {
			n := font.Width * (font.Ascent + font.Descent)
			return font.Mask.(*image.Alpha).Pix[(int(ch-r.Low)+r.Offset)*n:][:n]
		}
	}
	return glyph(ascii(ch))
}
