package vgatest

import (
	"ringo/devices"
	"ringo/devices/vga"
)

// Driver accesses a VGA by its ports and its legacy window.
type Driver struct{ *vga.VGA }

// Out writes consecutive ports with one access.
func (d Driver) Out(port uint64, v ...byte) { d.Ports().Write(port-vga.PortBase, v) }

// In reads a port.
func (d Driver) In(port uint64) byte {
	var p [1]byte
	d.Ports().Read(port-vga.PortBase, p[:])
	return p[0]
}

// Sequencer writes a register of the sequencer.
func (d Driver) Sequencer(index, v byte) { d.Out(0x3C4, index, v) }

// Graphics writes a register of the graphics controller.
func (d Driver) Graphics(index, v byte) { d.Out(0x3CE, index, v) }

// CRTC writes a register of the CRT controller.
func (d Driver) CRTC(index, v byte) { d.Out(0x3D4, index, v) }

// Attribute writes a register of the attribute controller, and turns the picture on.
func (d Driver) Attribute(index, v byte) {
	d.In(0x3DA)
	d.Out(0x3C0, index)
	d.Out(0x3C0, v)
	d.Out(0x3C0, 0x20)
}

// Colour writes an entry of the DAC.
func (d Driver) Colour(entry, r, g, b byte) {
	d.Out(0x3C8, entry)
	for _, c := range []byte{r, g, b} {
		d.Out(0x3C9, c)
	}
}

// Poke writes bytes from an address between A0000H and BFFFFH on.
func (d Driver) Poke(address uint64, v ...byte) {
	for i := range v {
		d.Window().Write(address-0xA0000+uint64(i), v[i:i+1])
	}
}

// Peek reads a byte there.
func (d Driver) Peek(address uint64) byte {
	var p [1]byte
	d.Window().Read(address-0xA0000, p[:])
	return p[0]
}

// Mode is the registers of a VGA mode.
type Mode struct {
	sequencer [5]byte
	graphics  [9]byte
	crtc      map[byte]byte // those that are not for timing
	attribute byte          // mode control
	panning   byte
}

// IBM's modes.
var (
	Text80x25 = Mode{ // 03H
		[5]byte{3, 0, 3, 0, 2}, [9]byte{5: 0x10, 6: 0x0E, 8: 0xFF},
		map[byte]byte{1: 79, 7: 0x1F, 9: 0x4F, 0x0A: 13, 0x0B: 14, 0x12: 0x8F, 0x13: 40, 0x14: 0x1F, 0x17: 0xA3}, 0x0C, 8,
	}
	CGA320x200 = Mode{ // 04H
		[5]byte{3, 9, 3, 0, 2}, [9]byte{5: 0x30, 6: 0x0F, 8: 0xFF},
		map[byte]byte{1: 39, 7: 0x1F, 9: 0xC1, 0x12: 0x8F, 0x13: 20, 0x17: 0xA2}, 0x01, 0,
	}
	Planar640x480 = Mode{ // 12H
		[5]byte{3, 1, 15, 0, 6}, [9]byte{6: 0x05, 7: 0x0F, 8: 0xFF},
		map[byte]byte{1: 79, 7: 0x3E, 9: 0x40, 0x12: 0xDF, 0x13: 40, 0x17: 0xE3}, 0x01, 0,
	}
	Chained320x200 = Mode{ // 13H
		[5]byte{3, 1, 15, 0, 14}, [9]byte{5: 0x40, 6: 0x05, 7: 0x0F, 8: 0xFF},
		map[byte]byte{1: 79, 7: 0x1F, 9: 0x41, 0x12: 0x8F, 0x13: 40, 0x14: 0x40, 0x17: 0xA3}, 0x41, 0,
	}
)

// SetMode sets a VGA mode, in which colour n is entry n of the DAC.
func (d Driver) SetMode(m Mode) {
	d.SetVBE(Enable, 0)
	d.Out(0x3C2, 0x67)
	for i, v := range m.sequencer {
		d.Sequencer(byte(i), v)
	}
	for i, v := range m.graphics {
		d.Graphics(byte(i), v)
	}
	d.CRTC(0x11, 0)
	for i := range byte(0x18) {
		d.CRTC(i, m.crtc[i])
	}
	d.CRTC(0x18, 0xFF)
	d.CRTC(0x11, 0x80)
	for i := range byte(16) {
		d.Attribute(i, i)
	}
	for i, v := range []byte{m.attribute, 0, 0x0F, m.panning, 0} {
		d.Attribute(0x10+byte(i), v)
	}
}

// The DISPI registers.
const (
	ID = iota
	Width
	Height
	Depth
	Enable
	Bank
	VirtualWidth
	VirtualHeight
	X
	Y
	Memory
)

// SetVBE writes a DISPI register.
func (d Driver) SetVBE(index, v uint16) {
	d.VBEPorts().Write(0, []byte{byte(index), byte(index >> 8)})
	d.VBEPorts().Write(1, []byte{byte(v), byte(v >> 8)})
}

// VBE reads one.
func (d Driver) VBE(index uint16) uint16 {
	var p [2]byte
	d.VBEPorts().Write(0, []byte{byte(index), byte(index >> 8)})
	d.VBEPorts().Read(1, p[:])
	return uint16(devices.Value(p[:]))
}

// SetVBEMode sets a VBE mode with a black screen.
func (d Driver) SetVBEMode(width, height, depth uint16) {
	d.Out(0x3C2, 0x67)
	d.Attribute(0x12, 0x0F)
	d.SetVBE(Enable, 0)
	d.SetVBE(Width, width)
	d.SetVBE(Height, height)
	d.SetVBE(Depth, depth)
	d.SetVBE(Enable, 0x41)
}

// Fill paints a rectangle of a VBE mode of 32 bits, through the banks.
func (d Driver) Fill(x, y, width, height int, rgb uint32) {
	stride, bank := int(d.VBE(VirtualWidth)), -1
	var p [4]byte
	devices.PutValue(p[:], uint64(rgb))
	for i := range width * height {
		off := 4 * ((y+i/width)*stride + x + i%width)
		if off>>16 != bank {
			bank = off >> 16
			d.SetVBE(Bank, uint16(bank))
		}
		d.Window().Write(uint64(off&0xFFFF), p[:])
	}
}
