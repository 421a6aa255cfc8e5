package rfb

import (
	"bufio"
	"fmt"
	"io"
	"iter"
)

// zrleTile is the width and the greatest height of a tile.
const zrleTile = 64

// Subencodings of ZRLE. Values between zrleSolid and zrleRuns are packed
// palettes. Values above zrleRuns are palettes with runs.
const (
	zrleRaw   = 0
	zrleSolid = 1
	zrleRuns  = 128

	maxPacked  = 16
	maxPalette = 127
)

// palette collects the colours of a tile.
type palette struct {
	colours [maxPalette]uint32
	n       int        // more than maxPalette: they do not fit
	slots   [256]uint8 // a hash table of indices plus 1
}

// index finds a colour, and adds it if it is new.
func (p *palette) index(colour uint32) uint8 {
	for slot := uint8(colour * 0x9E3779B1 >> 24); p.n <= maxPalette; slot++ {
		switch i := p.slots[slot]; {
		case i != 0 && p.colours[i-1] == colour:
			return i - 1
		case i == 0:
			p.n++
			if p.n <= maxPalette {
				p.colours[p.n-1], p.slots[slot] = colour, uint8(p.n)
			}
			return uint8(p.n - 1)
		}
	}
	return 0
}

// runs gives each stretch of one colour, and its length.
func runs(pixels []uint32) iter.Seq2[uint32, int] {
	return func(yield func(uint32, int) bool) {
		for start, end := 0, 0; start < len(pixels); start = end {
			for end < len(pixels) && pixels[end] == pixels[start] {
				end++
			}
			if !yield(pixels[start], end-start) {
				return
			}
		}
	}
}

// indexBits is the size of an index into a packed palette.
func indexBits(colours int) int {
	switch {
	case colours <= 2:
		return 1
	case colours <= 4:
		return 2
	}
	return 4
}

// appendTile adds a tile, with pixels of size bytes, in about its shortest subencoding.
func appendTile(p []byte, pixels []uint32, width, size int) []byte {
	var pal palette
	count, singles := 0, 0
	for colour, n := range runs(pixels) {
		pal.index(colour)
		count++
		if n == 1 {
			singles++
		}
	}
	raw, plain, indexed := len(pixels)*size, count*(size+1), pal.n*size+2*count-singles
	packed := pal.n*size + (width*indexBits(pal.n)+7)/8*(len(pixels)/width)
	switch {
	case pal.n == 1:
		return appendPixels(append(p, zrleSolid), size, pixels[0])
	case pal.n <= maxPacked && packed <= min(raw, plain, indexed):
		p = appendPixels(append(p, byte(pal.n)), size, pal.colours[:pal.n]...)
		return appendPacked(p, pixels, width, &pal)
	case pal.n <= maxPalette && indexed <= min(raw, plain):
		p = appendPixels(append(p, zrleRuns+byte(pal.n)), size, pal.colours[:pal.n]...)
		for colour, n := range runs(pixels) {
			p = append(p, pal.index(colour))
			if n > 1 {
				p[len(p)-1] |= zrleRuns
				p = appendRunLength(p, n)
			}
		}
		return p
	case plain < raw:
		p = append(p, zrleRuns)
		for colour, n := range runs(pixels) {
			p = appendRunLength(appendPixels(p, size, colour), n)
		}
		return p
	}
	return appendPixels(append(p, zrleRaw), size, pixels...)
}

func appendPacked(p []byte, pixels []uint32, width int, pal *palette) []byte {
	bits := indexBits(pal.n)
	for ; len(pixels) > 0; pixels = pixels[width:] {
		for x, colour := range pixels[:width] {
			used := x * bits % 8
			if used == 0 {
				p = append(p, 0)
			}
			p[len(p)-1] |= pal.index(colour) << (8 - bits - used)
		}
	}
	return p
}

func appendRunLength(p []byte, n int) []byte {
	for n--; n >= 255; n -= 255 {
		p = append(p, 255)
	}
	return append(p, byte(n))
}

// tileDecoder reads tiles in nativeFormat from the uncompressed stream. Its first error sticks.
type tileDecoder struct {
	r   *bufio.Reader
	err error
}

func (d *tileDecoder) byte() (b byte) {
	if d.err == nil {
		if b, d.err = d.r.ReadByte(); d.err == io.EOF {
			d.err = io.ErrUnexpectedEOF
		}
	}
	return b
}

func (d *tileDecoder) pixel() uint32 {
	return uint32(d.byte()) | uint32(d.byte())<<8 | uint32(d.byte())<<16
}

func (d *tileDecoder) runLength(most int) int {
	n := 1
	for b := byte(255); b == 255 && n <= most; n += int(b) {
		b = d.byte()
	}
	if n > most {
		d.err = fmt.Errorf("%w: a run passes the end of its tile", ErrProtocol)
	}
	return min(n, most)
}

// decode fills pixels with the next tile.
func (d *tileDecoder) decode(pixels []uint32, width int) error {
	kind := d.byte()
	if kind > maxPacked && kind < zrleRuns || kind == zrleRuns+1 {
		return fmt.Errorf("%w: ZRLE has no subencoding %d", ErrProtocol, kind)
	}
	var colours [zrleRuns]uint32
	for i := range kind % zrleRuns {
		colours[i] = d.pixel()
	}
	var packed byte
	for i := 0; i < len(pixels); {
		colour, n := colours[0], 1
		switch {
		case kind == zrleRaw:
			colour = d.pixel()
		case kind == zrleSolid:
			n = len(pixels)
		case kind <= maxPacked:
			bits := indexBits(int(kind))
			if i%width*bits%8 == 0 {
				packed = d.byte()
			}
			colour, packed = colours[packed>>(8-bits)], packed<<bits
		case kind == zrleRuns:
			colour, n = d.pixel(), d.runLength(len(pixels)-i)
		default:
			index := d.byte()
			colour = colours[index%zrleRuns]
			if index >= zrleRuns {
				n = d.runLength(len(pixels) - i)
			}
		}
		for ; n > 0; n, i = n-1, i+1 {
			pixels[i] = colour
		}
	}
	return d.err
}
