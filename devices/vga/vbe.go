package vga

import "ringo/devices"

// The DISPI registers.
const (
	vbeID = iota
	vbeWidth
	vbeHeight
	vbeDepth
	vbeEnable
	vbeBank
	vbeVirtualWidth
	vbeVirtualHeight // read-only
	vbeX
	vbeY
	vbeMemory // read-only, in banks
	vbeCount
)

// Bits of vbeEnable.
const (
	enableOn           = 1 << 0
	enableCapabilities = 1 << 1 // width, height and depth read as their limits
	enableWideDAC      = 1 << 5
	enableNoClear      = 1 << 7
)

const (
	vbeFirstID, vbeLastID = 0xB0C0, 0xB0C5
	bankSize              = 64 << 10
	banks                 = MemorySize / bankSize
)

type vbeRegisters [vbeCount]uint16

func (r *vbeRegisters) on() bool      { return r[vbeEnable]&enableOn != 0 }
func (r *vbeRegisters) wideDAC() bool { return r[vbeEnable]&enableWideDAC != 0 }

// packed reports whether a VBE mode is on whose pixels are whole bytes. The other has four planes.
func (r *vbeRegisters) packed() bool { return r.on() && r[vbeDepth] != 4 }

// bits is the size of a pixel in memory.
func (r *vbeRegisters) bits() int {
	if r[vbeDepth] == 15 {
		return 16
	}
	return int(r[vbeDepth])
}

// stride is the size of a line in bytes.
func (r *vbeRegisters) stride() int { return int(r[vbeVirtualWidth]) * r.bits() / 8 }

// clamp makes an enabled mode one that fits in video memory.
func (r *vbeRegisters) clamp() {
	r[vbeBank] %= banks
	if !r.on() {
		return
	}
	switch r[vbeDepth] {
	case 4, 8, 15, 16, 24, 32:
	default:
		r[vbeDepth] = 8
	}
	r[vbeWidth] = min(max(r[vbeWidth], 8), MaxWidth)
	r[vbeVirtualWidth] = max(r[vbeVirtualWidth], r[vbeWidth])
	if !r.packed() {
		r[vbeWidth] &^= 7
		r[vbeVirtualWidth] &^= 7
	}
	r[vbeVirtualHeight] = uint16(min(MemorySize/r.stride(), 0xFFFF))
	r[vbeHeight] = min(max(r[vbeHeight], 1), MaxHeight, r[vbeVirtualHeight])
	r[vbeY] = min(r[vbeY], r[vbeVirtualHeight]-r[vbeHeight])
	if start, size := r.line(int(r[vbeHeight]) - 1); start+size > MemorySize {
		r[vbeX] = 0
	}
}

// line is the part of video memory that holds a line of the screen.
func (r *vbeRegisters) line(y int) (start, size int) {
	start = (int(r[vbeY]) + y) * r.stride()
	x, width := int(r[vbeX]), int(r[vbeWidth])
	if r.packed() {
		return start + x*r.bits()/8, width * r.bits() / 8
	}
	return start + x/8*4, (x%8 + width + 7) / 8 * 4
}

func (d *VGA) readVBE(index uint16) uint16 {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case index >= vbeCount:
		return 0
	case index == vbeMemory:
		return banks
	case index >= vbeWidth && index <= vbeDepth && d.vbe[vbeEnable]&enableCapabilities != 0:
		return [...]uint16{vbeWidth: MaxWidth, vbeHeight: MaxHeight, vbeDepth: 32}[index]
	}
	return d.vbe[index]
}

func (d *VGA) writeVBE(index, v uint16) { d.vram.clear(d.storeVBE(index, v)) }

// storeVBE writes a register, and returns how many bytes of video memory that clears.
func (d *VGA) storeVBE(index, v uint16) (cleared int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := &d.vbe
	if index >= vbeMemory || index == vbeVirtualHeight || index == vbeID && (v < vbeFirstID || v > vbeLastID) {
		return 0
	}
	was := r.on()
	r[index] = v
	begins := r.on() && !was
	switch {
	case begins:
		r[vbeVirtualWidth], r[vbeX], r[vbeY] = 0, 0, 0
	case was && !r.on():
		r[vbeBank] = 0
	}
	r.clamp()
	if begins && v&enableNoClear == 0 {
		return int(r[vbeHeight]) * r.stride()
	}
	return 0
}

// vbePorts serves the index register and, at either of the next two ports, the data register.
type vbePorts struct{ *VGA }

func (d vbePorts) index() uint16 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.vbeIndex
}

func (d vbePorts) Read(off uint64, p []byte) {
	v := d.index()
	if off != 0 {
		v = d.readVBE(v)
	}
	devices.PutValue(p, uint64(v))
}

func (d vbePorts) Write(off uint64, p []byte) {
	v := uint16(devices.Value(p))
	if off != 0 {
		d.writeVBE(d.index(), v)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.vbeIndex = v
}
