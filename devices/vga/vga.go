package vga

import (
	"sync"

	"ringo/devices"
	"ringo/devices/pci"
	"ringo/memory"
)

// The fixed ports, and sizes.
const (
	PortBase     = 0x3B0
	PortSize     = 0x30
	VBEPortBase  = 0x1CE
	VBEPortSize  = 4
	WindowSize   = 128 << 10 // of the legacy window at A0000H
	MemorySize   = 16 << 20
	MaxWidth     = 2560
	MaxHeight    = 1600
	registerSize = 4096 // of BAR 2
)

// VGA is the device.
type VGA struct {
	devices.Passive
	vram     videoMemory
	function pci.Function
	logs     dirtyLogs

	mu sync.Mutex
	state
}

// New makes the device, and its video memory with the given home (see memory.Movable).
func New(space *memory.Space, home memory.GPA) (*VGA, error) {
	aperture, err := space.AddMovable(memory.Slot{Name: "video", GPA: home, Size: MemorySize})
	if err != nil {
		return nil, err
	}
	d := &VGA{vram: videoMemory{space, home}}
	d.function = pci.Function{
		Name: "vga", Conventional: true, LegacyIO: true,
		ID: pci.ID{Vendor: 0x1234, Device: 0x1111, SubVendor: 0x1AF4, Subsystem: 0x1100, Class: 0x03_00_00, Revision: 1},
	}
	d.function.BARs[0] = pci.BAR{Size: MemorySize, Prefetch: true, Memory: aperture}
	d.function.BARs[2] = pci.BAR{Size: registerSize, Handler: registerBAR{d}}
	d.Reset()
	return d, nil
}

// Name is "vga".
func (d *VGA) Name() string { return "vga" }

// Function is the device on the PCI bus.
func (d *VGA) Function() *pci.Function { return &d.function }

// Ports serves the VGA registers, from PortBase on.
func (d *VGA) Ports() devices.Handler { return devices.Bytes(ports{d}) }

// VBEPorts serves the DISPI index and data registers, from VBEPortBase on.
func (d *VGA) VBEPorts() devices.Handler { return vbePorts{d} }

// Window serves the legacy memory window.
func (d *VGA) Window() devices.Handler { return window{d} }

// Reset blanks the screen. Video memory keeps its content.
func (d *VGA) Reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state = state{}
	d.dacMask, d.gc[gcBitMask], d.vbe[vbeID] = 0xFF, 0xFF, vbeLastID
}

// Close ends all Watchers.
func (d *VGA) Close() error { return d.logs.close() }

// The parts of BAR 2.
const (
	barPorts = 0x400 // 3C0H to 3DFH
	barVBE   = 0x500 // the DISPI registers, two bytes each
)

// registerBAR serves BAR 2.
type registerBAR struct{ *VGA }

func (b registerBAR) Read(off uint64, p []byte) {
	for i := range p {
		switch at := off + uint64(i); {
		case at < uint64(len(edid)):
			p[i] = edid[at]
		case at-barPorts < 0x20:
			p[i] = ports(b).ReadReg(at - barPorts + portAttribute - PortBase)
		case at-barVBE < 2*vbeCount:
			p[i] = uint8(b.readVBE(uint16(at-barVBE)/2) >> (at % 2 * 8))
		default:
			p[i] = 0
		}
	}
}

func (b registerBAR) Write(off uint64, p []byte) {
	for i := range p {
		switch at := off + uint64(i); {
		case at-barPorts < 0x20:
			ports(b).WriteReg(at-barPorts+portAttribute-PortBase, p[i])
		case at-barVBE < 2*vbeCount && at%2 == 0:
			b.writeVBE(uint16(at-barVBE)/2, uint16(devices.Value(p[i:min(i+2, len(p))])))
		}
	}
}

// videoMemory accesses the framebuffer by offset. What is out of range or has been freed reads
// as zeros. A write is lost if the host has no frame for it.
type videoMemory struct {
	space *memory.Space
	home  memory.GPA
}

func (m videoMemory) read(p []byte, off int) {
	if off+len(p) > MemorySize || m.space.ReadAt(p, m.home+memory.GPA(off)) != nil {
		clear(p)
	}
}

func (m videoMemory) write(p []byte, off int) {
	if off+len(p) <= MemorySize {
		_ = m.space.WriteAt(p, m.home+memory.GPA(off))
	}
}

var zeroPage [memory.Page4K]byte

// clear zeroes the first n bytes, without giving frames to pages that have none.
func (m videoMemory) clear(n int) {
	for off := 0; off < n; {
		size, held := m.space.Stretch(m.home+memory.GPA(off), uint64(MemorySize-off))
		end := min(off+int(size), n)
		for ; held && off < end; off += len(zeroPage) {
			m.write(zeroPage[:min(len(zeroPage), end-off)], off)
		}
		off = end
	}
}
