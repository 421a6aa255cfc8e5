package layout

import "ringo/memory"

// PCI of machine version ringo-2. Everything lies in the hole below 4 GiB but
// the window for 64-bit registers, which is above all RAM.
const (
	PCIPort                  = 0xCF8 // 8 ports; the reset register is in between
	PCILowBase    memory.GPA = HoleStart
	PCILowSize               = 0x2000_0000
	PCIConfigBase memory.GPA = 0xE000_0000 // ECAM of bus 0
	PCIConfigSize            = 0x10_0000
	pciHighSize              = 1 << 36
)

// PCIGSI is the I/O APIC's input for INTA#; the inputs for INTB# to INTD# follow.
const PCIGSI = 16

// PCIIRQ are the inputs of the PIC for INTA# to INTD#, for a guest that does
// not use the I/O APIC.
var PCIIRQ = [4]uint8{5, 10, 11, 12}

// PCIHigh is the window above all RAM for a guest whose physical addresses have
// that many bits. It is empty if there is no room: devices then share the low one.
func (l *Layout) PCIHigh(addressBits uint) Range {
	start := (uint64(l.Top()) + pciHighSize - 1) / pciHighSize * pciHighSize
	if addressBits >= 64 || start+pciHighSize <= 1<<addressBits {
		return Range{memory.GPA(start), pciHighSize}
	}
	return Range{}
}
