package vga

import (
	"encoding/binary"

	"ringo/memory"
)

// PixelSize is the size of a rendered pixel. Its bytes are blue, green, red and an unused one.
const PixelSize = 4

// The size of a blank screen that has no mode.
const blankWidth, blankHeight = 720, 400

// HostMemory is the heap that a Frame or a Watcher needs at most.
const HostMemory = 4*planeSize + 32<<10

// Frame renders the screen in the mode of one moment. One goroutine may use it at a time. The
// zero Frame is a blank screen.
type Frame struct {
	display
	vram     videoMemory
	blinkOff bool // the cursor and blinking text are hidden
	colours  [256]uint32
	palette  [16]uint32 // the colours after the attribute controller
	planes   []byte     // a copy of what a VGA mode can show
	line     []byte     // scratch for a VBE mode

	// What has changed since the Watcher's last Poll.
	allChanged bool
	dirty      [MemorySize / memory.Page4K / 64]uint64
}

// Frame is the screen as it is now.
func (d *VGA) Frame() *Frame {
	f := &Frame{vram: d.vram}
	f.setDisplay(d.displayNow())
	f.copyPlanes()
	return f
}

// displayNow copies the registers, without those that only matter to the guest's accesses.
func (d *VGA) displayNow() display {
	d.mu.Lock()
	r := d.display
	d.mu.Unlock()
	r.gc = [gcCount]uint8{gcMode: r.gc[gcMode] & (modeInterleave | mode256), gcMisc: r.gc[gcMisc] & gcMiscGraphics}
	r.seq[seqMapMask], r.vbe[vbeBank] = 0, 0
	return r
}

func (f *Frame) setDisplay(r display) {
	f.display, f.allChanged = r, true
	for i := range f.colours {
		var rgb uint32
		for _, c := range f.dac[3*(i&int(f.dacMask)):][:3] {
			if !f.vbe.wideDAC() {
				c = c<<2 | c>>4&3
			}
			rgb = rgb<<8 | uint32(c)
		}
		f.colours[i] = rgb
	}
	for i := range f.palette {
		entry, high := f.attr[i&int(f.attr[attrPlaneEnable])]&0x3F, f.attr[attrColourSelect]<<4
		if f.attr[attrMode]&attrSelect54 != 0 {
			entry = entry&0x0F | high&0x30
		}
		f.palette[i] = f.colours[entry|high&0xC0]
	}
}

// copyPlanes reads video memory if a VGA mode shows it.
func (f *Frame) copyPlanes() {
	if f.blank() || f.vbe.on() {
		return
	}
	if f.planes == nil {
		f.planes = make([]byte, 4*planeSize)
	}
	f.vram.read(f.planes, 0)
}

func (f *Frame) blank() bool {
	return !f.videoOn || !f.vbe.on() && f.seq[seqClocking]&clockingScreenOff != 0
}

func (f *Frame) text() bool { return !f.vbe.on() && f.gc[gcMisc]&gcMiscGraphics == 0 }

// Size returns the size of the screen in pixels. A VGA mode has the size of its signal: 320x200 is 640x400.
func (f *Frame) Size() (width, height int) {
	if f.vbe.on() {
		return int(f.vbe[vbeWidth]), int(f.vbe[vbeHeight])
	}
	if f.crtc[crtcDisplayEnd] == 0 {
		return blankWidth, blankHeight
	}
	overflow := int(f.crtc[crtcOverflow])
	lastLine := int(f.crtc[crtcVerticalEnd]) | overflow>>1&1<<8 | overflow>>6&1<<9
	return min((int(f.crtc[crtcDisplayEnd])+1)*f.dots()<<f.halfRate(), MaxWidth), lastLine + 1
}

// Changed reports whether line y may differ from what it was at the Watcher's previous Poll.
func (f *Frame) Changed(y int) bool {
	if f.allChanged || f.blank() || !f.vbe.on() {
		return f.allChanged
	}
	return f.written(f.vbe.line(y))
}

// written reports whether a page of that part of video memory is dirty.
func (f *Frame) written(start, size int) bool {
	const pageSize = int(memory.Page4K)
	for page := start / pageSize; page*pageSize < start+size; page++ {
		if f.dirty[page/64]>>(page%64)&1 != 0 {
			return true
		}
	}
	return false
}

// Read fills dst with the pixels of line y from column x on, all of which are on the screen.
func (f *Frame) Read(dst []byte, x, y int) {
	switch {
	case f.blank():
		clear(dst)
	case f.vbe.packed():
		f.readPacked(dst, x, y)
	case f.vbe.on():
		f.readPlanarVBE(dst, x, y)
	default:
		f.readVGA(dst, x, y)
	}
}

// fetch reads video memory into the scratch line.
func (f *Frame) fetch(start, size int) []byte {
	if len(f.line) < size {
		f.line = make([]byte, size)
	}
	f.vram.read(f.line[:size], start)
	return f.line[:size]
}

func (f *Frame) readPacked(dst []byte, x, y int) {
	start, _ := f.vbe.line(y)
	size, n := f.vbe.bits()/8, len(dst)/PixelSize
	if size == PixelSize {
		f.vram.read(dst, start+x*size)
		return
	}
	src := f.fetch(start+x*size, n*size)
	for i := range n {
		var rgb uint32
		p := src[i*size:]
		switch f.vbe[vbeDepth] {
		case 8:
			rgb = f.colours[p[0]]
		case 15:
			v := uint32(binary.LittleEndian.Uint16(p))
			rgb = widen(v>>10, 5)<<16 | widen(v>>5, 5)<<8 | widen(v, 5)
		case 16:
			v := uint32(binary.LittleEndian.Uint16(p))
			rgb = widen(v>>11, 5)<<16 | widen(v>>5, 6)<<8 | widen(v, 5)
		case 24:
			rgb = uint32(p[2])<<16 | uint32(p[1])<<8 | uint32(p[0])
		}
		putPixel(dst, i, rgb)
	}
}

func (f *Frame) readPlanarVBE(dst []byte, x, y int) {
	src := f.fetch(f.vbe.line(y))
	x += int(f.vbe[vbeX] % 8)
	for i := range len(dst) / PixelSize {
		putPixel(dst, i, f.palette[planarPixel(src[(x+i)/8*4:], (x+i)%8)])
	}
}

// planarPixel collects the bits of one of a cell's eight pixels.
func planarPixel(cell []byte, dot int) uint8 {
	shift := 7 - dot
	return cell[0]>>shift&1 | cell[1]>>shift&1<<1 | cell[2]>>shift&1<<2 | cell[3]>>shift&1<<3
}

// widen scales the low bits of v to eight.
func widen(v uint32, bits int) uint32 {
	v &= 1<<bits - 1
	return v<<(8-bits) | v>>(2*bits-8)
}

func putPixel(dst []byte, i int, rgb uint32) { binary.LittleEndian.PutUint32(dst[i*PixelSize:], rgb) }
