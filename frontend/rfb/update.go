package rfb

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"hash/maphash"
	"io"
)

// The unit in which changes are found and sent.
const (
	tileWidth  = zrleTile
	tileHeight = 32
)

// unknown is the hash of a tile that the viewer lacks. No content has it.
const unknown = 0

// updater knows what a viewer has, and sends it what has changed.
type updater struct {
	out *bufio.Writer // its first error sticks
	options
	converter     converter
	width, height int // of the viewer's framebuffer
	seed          maphash.Seed
	hashes        [MaxHeight / tileHeight][MaxWidth / tileWidth]uint64

	compressor *zlib.Writer // made on first use
	compressed bytes.Buffer

	// Scratch.
	tile    [tileWidth * tileHeight * PixelSize]byte
	pixels  []uint32
	bytes   []byte
	changes []rect
}

func newUpdater(w io.Writer) *updater {
	return &updater{out: bufio.NewWriterSize(w, 32<<10), seed: maphash.MakeSeed()}
}

func visibleSize(f Frame) (width, height int) {
	width, height = f.Size()
	return min(width, MaxWidth), min(height, MaxHeight)
}

func (u *updater) write(p []byte) {
	_, _ = u.out.Write(p) // Flush reports the error
	u.bytes = p[:0]
}

func (u *updater) serverInit(f Frame, name string) error {
	u.width, u.height = visibleSize(f)
	u.write(appendString(nativeFormat.append(append16(nil, u.width, u.height)), name))
	return u.out.Flush()
}

// update answers a request, unless nothing has changed.
func (u *updater) update(f Frame, r request) (sent bool, err error) {
	announceKeys := r.extendedKey && !u.extendedKey
	u.setOptions(r.options)
	width, height := visibleSize(f)
	resized := u.desktopSize && (width != u.width || height != u.height)
	if resized { // the pixels follow in the next update
		u.width, u.height, u.changes = width, height, nil
		clear(u.hashes[:])
	} else {
		u.findChanges(f, r.lost)
	}
	n := len(u.changes)
	for _, pseudo := range []bool{announceKeys, resized} {
		if pseudo {
			n++
		}
	}
	if n == 0 {
		return false, nil
	}
	u.write(append16(append(u.bytes, framebufferUpdate, 0), n))
	if announceKeys {
		u.header(rect{}, encodingExtendedKey)
	}
	if resized {
		u.header(rect{0, 0, width, height}, encodingDesktopSize)
	}
	for _, area := range u.changes {
		if u.zrle {
			u.sendZRLE(f, area)
		} else {
			u.header(area, encodingRaw)
			u.write(appendPixels(u.bytes, u.converter.size, u.take(f, area)...))
		}
	}
	return true, u.out.Flush()
}

func (u *updater) setOptions(o options) {
	if o == u.options {
		return
	}
	if o.format != u.format {
		clear(u.hashes[:])
		if o.format.colourMap {
			u.write(o.format.appendColourMap(u.bytes))
		}
	}
	u.options = o
	u.converter.set(o.format, o.zrle)
}

// findChanges lists the tiles that the viewer lacks; for ZRLE, neighbours in a row as one.
func (u *updater) findChanges(f Frame, lost rect) {
	u.changes = u.changes[:0]
	_, height := f.Size()
	for y := 0; y < u.height; y += tileHeight {
		suspect := y+tileHeight > height && u.height > height // it lies beyond the frame, which may have shrunk
		for line := y; line < min(y+tileHeight, height) && !suspect; line++ {
			suspect = f.Changed(line)
		}
		joins := false
		for x := 0; x < u.width; x += tileWidth {
			tile, has := rect{x, y, min(tileWidth, u.width-x), min(tileHeight, u.height-y)}, u.hashes[y/tileHeight][x/tileWidth]
			changed := has == unknown || tile.overlaps(lost) || suspect && has != u.hash(u.render(f, tile))
			switch {
			case changed && joins:
				u.changes[len(u.changes)-1].width += tile.width
			case changed:
				u.changes = append(u.changes, tile)
			}
			joins = changed && u.zrle
		}
	}
}

// render gives the pixels of a tile. What the frame lacks is black: a viewer without DesktopSize
// keeps its first size.
func (u *updater) render(f Frame, tile rect) []byte {
	width, height := f.Size()
	pixels := u.tile[:tile.width*tile.height*PixelSize]
	clear(pixels)
	for y := 0; y < min(tile.height, height-tile.y) && tile.x < width; y++ {
		f.Read(pixels[y*tile.width*PixelSize:][:min(tile.width, width-tile.x)*PixelSize], tile.x, tile.y+y)
	}
	return pixels
}

func (u *updater) hash(pixels []byte) uint64 { return maphash.Bytes(u.seed, pixels) | 1 }

// take renders a tile for sending. The guest may have drawn since findChanges, so the hash that
// is kept is of these very pixels.
func (u *updater) take(f Frame, tile rect) []uint32 {
	pixels := u.render(f, tile)
	u.hashes[tile.y/tileHeight][tile.x/tileWidth] = u.hash(pixels)
	u.pixels = u.converter.convert(u.pixels[:0], pixels)
	return u.pixels
}

func (u *updater) header(area rect, encoding int32) {
	u.write(be.AppendUint32(area.append(u.bytes), uint32(encoding)))
}

// sendZRLE sends a row of tiles. Compressing into a buffer cannot fail.
func (u *updater) sendZRLE(f Frame, area rect) {
	if u.compressor == nil {
		u.compressor, _ = zlib.NewWriterLevel(&u.compressed, zlib.BestSpeed)
	}
	for x := area.x; x < area.x+area.width; x += tileWidth {
		tile := rect{x, area.y, min(tileWidth, area.x+area.width-x), area.height}
		p := appendTile(u.bytes, u.take(f, tile), tile.width, u.converter.size)
		_, _ = u.compressor.Write(p)
		u.bytes = p[:0]
	}
	_ = u.compressor.Flush()
	u.header(area, encodingZRLE)
	u.write(be.AppendUint32(u.bytes, uint32(u.compressed.Len())))
	_, _ = u.out.Write(u.compressed.Bytes())
	u.compressed.Reset()
}
