package rfb

import "slices"

// Picture is a Frame in memory. The zero Picture has no pixels.
type Picture struct {
	width, height int
	pixels        []byte
	changed       []bool // by line
}

// Resize makes it black, with that size.
func (p *Picture) Resize(width, height int) {
	*p = Picture{width, height, make([]byte, width*height*PixelSize), slices.Repeat([]bool{true}, height)}
}

// Size implements Frame.
func (p *Picture) Size() (width, height int) { return p.width, p.height }

// Changed reports whether line y was written since another Picture took its changes.
func (p *Picture) Changed(y int) bool { return p.changed[y] }

// Read implements Frame.
func (p *Picture) Read(dst []byte, x, y int) { copy(dst, p.line(y)[x*PixelSize:]) }

func (p *Picture) line(y int) []byte { return p.pixels[y*p.width*PixelSize:][:p.width*PixelSize] }

// At is a pixel as 0xRRGGBB.
func (p *Picture) At(x, y int) uint32 {
	c := p.line(y)[x*PixelSize:]
	return uint32(c[2])<<16 | uint32(c[1])<<8 | uint32(c[0])
}

// Set writes one.
func (p *Picture) Set(x, y int, rgb uint32) {
	c := p.line(y)[x*PixelSize:]
	c[0] = byte(rgb)
	c[1] = byte(rgb >> 8)
	c[2] = byte(rgb >> 16)
	p.changed[y] = true
}

// take moves the changes of another Picture to this one.
func (p *Picture) take(from *Picture) {
	if p.width != from.width || p.height != from.height {
		p.Resize(from.Size())
	}
	for y, changed := range from.changed {
		if changed {
			copy(p.line(y), from.line(y))
			p.changed[y], from.changed[y] = true, false
		}
	}
}
