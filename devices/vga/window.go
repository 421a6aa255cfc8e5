package vga

import (
	"encoding/binary"
	"math/bits"
)

// planeSize is what a VGA mode reaches of each plane.
const planeSize = 64 << 10

// window serves the legacy window: the graphics controller's path to the planes, or a bank of a
// packed VBE mode.
type window struct{ *VGA }

// memoryMaps are the parts of the window that the graphics controller can answer in.
var memoryMaps = [4]struct{ start, size int }{{0, WindowSize}, {0, 0x10000}, {0x10000, 0x8000}, {0x18000, 0x8000}}

// address translates an offset in the window; false if the device does not answer there.
func (s *state) address(off int) (int, bool) {
	if s.vbe.on() {
		return int(s.vbe[vbeBank])*bankSize + off, off < bankSize
	}
	m := memoryMaps[s.gc[gcMisc]>>2&3]
	return (off - m.start) % planeSize, uint(off-m.start) < uint(m.size)
}

// cell is the offset in video memory of the four planes' bytes for an address.
func (s *state) cell(address int) int {
	switch {
	case s.seq[seqMemoryMode]&memoryChain4 != 0:
		address &^= 3
	case s.gc[gcMisc]&gcMiscChain != 0:
		address &^= 1
	}
	return address * 4
}

func (d window) Read(off uint64, p []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range p {
		switch address, ok := d.address(int(off) + i); {
		case !ok:
			p[i] = 0xFF
		case d.vbe.packed():
			d.vram.read(p[i:i+1], address)
		default:
			d.vram.read(d.latches[:], d.cell(address))
			p[i] = d.fromLatches(address)
		}
	}
}

// fromLatches is the result of a read that has loaded the latches.
func (s *state) fromLatches(address int) uint8 {
	plane := int(s.gc[gcReadMap] & 3)
	switch {
	case s.gc[gcMode]&modeReadCompare != 0:
		differs := (binary.LittleEndian.Uint32(s.latches[:]) ^ spread(s.gc[gcCompare])) & spread(s.gc[gcCare])
		return ^uint8(differs | differs>>8 | differs>>16 | differs>>24)
	case s.seq[seqMemoryMode]&memoryChain4 != 0:
		plane = address & 3
	case s.gc[gcMode]&modeOddEven != 0:
		plane = plane&2 | address&1
	}
	return s.latches[plane]
}

func (d window) Write(off uint64, p []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, v := range p {
		switch address, ok := d.address(int(off) + i); {
		case !ok:
		case d.vbe.packed():
			d.vram.write(p[i:i+1], address)
		default:
			var cell [4]byte
			d.vram.read(cell[:], d.cell(address))
			written := spread(d.writtenPlanes(address))
			binary.LittleEndian.PutUint32(cell[:], binary.LittleEndian.Uint32(cell[:])&^written|d.combine(v)&written)
			d.vram.write(cell[:], d.cell(address))
		}
	}
}

// writtenPlanes has a bit for each plane that a write to the address changes.
func (s *state) writtenPlanes(address int) uint8 {
	switch planes, mode := s.seq[seqMapMask], s.seq[seqMemoryMode]; {
	case mode&memoryChain4 != 0:
		return planes & (1 << (address & 3))
	case mode&memorySequential == 0:
		return planes & (0b0101 << (address & 1))
	default:
		return planes
	}
}

// combine is what the write mode makes of a byte and the latches: a byte for each plane.
func (s *state) combine(v uint8) uint32 {
	const eachPlane = 0x01010101
	latches := binary.LittleEndian.Uint32(s.latches[:])
	rotated := bits.RotateLeft8(v, -int(s.gc[gcRotate]&7))
	data, mask := spread(s.gc[gcSetReset]), s.gc[gcBitMask]
	switch s.gc[gcMode] & 3 {
	case 0:
		enabled := spread(s.gc[gcEnableSetReset])
		data = data&enabled | uint32(rotated)*eachPlane&^enabled
	case 1:
		return latches
	case 2:
		data = spread(v)
	case 3:
		mask &= rotated
	}
	switch s.gc[gcRotate] >> 3 & 3 {
	case 1:
		data &= latches
	case 2:
		data |= latches
	case 3:
		data ^= latches
	}
	masks := uint32(mask) * eachPlane
	return data&masks | latches&^masks
}

// spread makes a byte of ones or zeros of each of the low four bits.
func spread(planes uint8) uint32 {
	p := uint32(planes)
	return (p&1 | p&2<<7 | p&4<<14 | p&8<<21) * 0xFF
}
