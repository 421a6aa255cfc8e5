package fwcfg

import (
	"encoding/binary"

	"ringo/memory"
)

// Ports, from the first.
const (
	portSelector = 0
	portData     = 1
	portDMAHigh  = 4
	portDMALow   = 8
)

// dmaSignature is what the DMA ports read as.
const dmaSignature = "QEMU CFG"

// Control bits of a DMA descriptor; the item to select is in the upper half.
const (
	dmaError  = 1 << 0
	dmaRead   = 1 << 1
	dmaSkip   = 1 << 2
	dmaSelect = 1 << 3
	dmaWrite  = 1 << 4
)

// Read serves the ports. Behind the end of an item come zeros.
func (d *Device) Read(off uint64, p []byte) {
	clear(p)
	switch {
	case off == portData:
		d.mu.Lock()
		defer d.mu.Unlock()
		copy(p, d.take(uint32(len(p))))
	case off >= portDMAHigh:
		copy(p, dmaSignature[off-portDMAHigh:])
	}
}

// Write serves the ports. The lower half of a descriptor's address starts its transfer.
func (d *Device) Write(off uint64, p []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case off == portSelector && len(p) == 2:
		d.choose(binary.LittleEndian.Uint16(p))
	case off == portDMAHigh && len(p) == 4:
		d.dmaHigh = binary.BigEndian.Uint32(p)
	case off == portDMALow && len(p) == 4:
		at := memory.GPA(d.dmaHigh)<<32 | memory.GPA(binary.BigEndian.Uint32(p))
		d.dmaHigh = 0
		d.serve(at)
	}
}

// serve carries out the descriptor at an address, and writes the result to its control field.
func (d *Device) serve(at memory.GPA) {
	var descriptor [16]byte
	if d.cfg.Memory.ReadAt(descriptor[:], at) != nil {
		return
	}
	be := binary.BigEndian
	var result [4]byte
	if !d.transfer(be.Uint32(descriptor[:]), be.Uint32(descriptor[4:]), memory.GPA(be.Uint64(descriptor[8:]))) {
		be.PutUint32(result[:], dmaError)
	}
	_ = d.cfg.Memory.WriteAt(result[:], at) // a guest with its descriptor in ROM gets no answer
}

// transfer refuses a read that is longer than any item, which bounds the work of one access.
func (d *Device) transfer(control, n uint32, to memory.GPA) (ok bool) {
	if control&dmaSelect != 0 {
		d.choose(uint16(control >> 16))
	}
	switch {
	case control&dmaRead != 0:
		if n > MaxFileSize {
			return false
		}
		p := d.take(n)
		if d.cfg.Memory.WriteAt(p, to) != nil {
			return false
		}
		return d.cfg.Memory.WriteAt(zeros[:int(n)-len(p)], to+memory.GPA(len(p))) == nil
	case control&dmaWrite != 0:
		return false
	case control&dmaSkip != 0:
		d.take(n)
	}
	return true
}

var zeros [MaxFileSize]byte
