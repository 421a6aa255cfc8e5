package rfb

import (
	"fmt"
	"math/bits"
)

// pixelFormat is how a client wants its pixels.
type pixelFormat struct {
	bits, depth uint8
	bigEndian   bool
	colourMap   bool
	max         [3]uint16 // red, green, blue
	shift       [3]uint8
}

// nativeFormat is the pixel format of a Frame.
var nativeFormat = pixelFormat{bits: 32, depth: 24, max: [3]uint16{255, 255, 255}, shift: [3]uint8{16, 8, 0}}

const pixelFormatSize = 16

func parsePixelFormat(p []byte) (pixelFormat, error) {
	f := pixelFormat{bits: p[0], depth: p[1], bigEndian: p[2] != 0, colourMap: p[3] == 0}
	if f.bits != 8 && f.bits != 16 && f.bits != 32 {
		return f, fmt.Errorf("%w: found %d bits per pixel, expected 8, 16 or 32", ErrProtocol, f.bits)
	}
	if f.colourMap { // the server chooses the colours
		f.max, f.shift = [3]uint16{7, 7, 3}, [3]uint8{0, 3, 6}
		return f, nil
	}
	for i := range 3 {
		f.max[i], f.shift[i] = be.Uint16(p[4+2*i:]), p[10+i]
		if bits.Len16(f.max[i])+int(f.shift[i]) > int(f.bits) {
			return f, fmt.Errorf("%w: a colour of up to %d, shifted by %d, does not fit in %d bits", ErrProtocol, f.max[i], f.shift[i], f.bits)
		}
	}
	return f, nil
}

// append adds a little-endian true-colour format.
func (f pixelFormat) append(p []byte) []byte {
	p = append16(append(p, f.bits, f.depth, 0, 1), int(f.max[0]), int(f.max[1]), int(f.max[2]))
	return append(p, f.shift[0], f.shift[1], f.shift[2], 0, 0, 0)
}

// appendColourMap adds the message that makes a colour map of the format.
func (f pixelFormat) appendColourMap(p []byte) []byte {
	p = append16(append(p, setColourMapEntries, 0), 0, 256)
	for entry := range 256 {
		for i, most := range f.max {
			p = append16(p, entry>>f.shift[i]&int(most)*0xFFFF/int(most))
		}
	}
	return p
}

// converter makes a client's pixels of a Frame's. The low byte of a result is sent first.
type converter struct {
	colours [3][256]uint32
	size    int // of a pixel in bytes
}

// set prepares for a format; compact chooses ZRLE's pixels of three bytes where they apply.
func (c *converter) set(f pixelFormat, compact bool) {
	c.size = int(f.bits / 8)
	wire := func(v uint32) uint32 {
		if f.bigEndian {
			return bits.ReverseBytes32(v) >> (32 - f.bits)
		}
		return v
	}
	var used uint32
	for i, most := range f.max {
		used |= wire(uint32(most) << f.shift[i])
	}
	skipped := 0
	if compact && f.bits == 32 && f.depth <= 24 && !f.colourMap {
		if used>>24 == 0 {
			c.size = 3
		} else if used&0xFF == 0 {
			c.size, skipped = 3, 8
		}
	}
	for i, most := range f.max {
		for v := range uint32(256) {
			c.colours[i][v] = wire((v*uint32(most)+127)/255<<f.shift[i]) >> skipped
		}
	}
}

func (c *converter) convert(dst []uint32, src []byte) []uint32 {
	for ; len(src) >= PixelSize; src = src[PixelSize:] {
		dst = append(dst, c.colours[0][src[2]]|c.colours[1][src[1]]|c.colours[2][src[0]])
	}
	return dst
}

// appendPixels adds converted pixels of that size.
func appendPixels(p []byte, size int, pixels ...uint32) []byte {
	for _, v := range pixels {
		p = append(p, byte(v), byte(v>>8), byte(v>>16), byte(v>>24))[:len(p)+size]
	}
	return p
}
