package nucleus

import (
	"syscall"
	"unsafe"

	"ringo/nucleus/reg"
)

// Device interrupts. Each has a vector of one CPU and adds one to a counter
// (eventfd) that a driver in Go reads. A device sends it as a message to the
// CPU, or by a pin of an I/O APIC. There a level-triggered one stays masked until
// the driver says that it has served it.

// I/O APIC registers (Intel 82093AA data sheet, section 3.2).
const (
	ioapicVersion  = 1
	ioapicRedirect = 0x10

	redirectMode   = 7 << 8 // of delivery
	redirectSMI    = 2 << 8
	redirectLevel  = 1 << 15
	redirectLow    = 1 << 13
	redirectMasked = 1 << 16
	redirectEntry  = 1 << 16 // of the high word: it names an entry of an IOMMU's table

	pinEntry = 8
)

func (a *ioapicInfo) read(r uint32) uint32 {
	reg.Store32(unsafe.Pointer(a.regs), r)
	return reg.Load32(unsafe.Pointer(a.regs + 16))
}

func (a *ioapicInfo) write(r, v uint32) {
	reg.Store32(unsafe.Pointer(a.regs), r)
	reg.Store32(unsafe.Pointer(a.regs+16), v)
}

// maskPICs silences both 8259s, which a boot loader may leave with the timer
// on. It comes before the local APIC's LINT0 is masked: a request that is
// under way is withdrawn only while LINT0 still passes it on, and would come at the
// first STI (tcg.go), as a vector that no one asked for.
func maskPICs() {
	reg.Out8(0xa1, 0xff)
	reg.Out8(0x21, 0xff)
}

// initInterrupts takes the I/O APICs that the firmware's tables name and masks
// every pin.
func initInterrupts() {
	for i := uint32(0); i < acpi.nIOAPIC; i++ {
		a := &acpi.ioapics[i]
		if a.regs = mapMMIO(a.addr, pageSize); a.regs != 0 {
			a.maskPins()
		}
	}
}

// maskPins counts the pins and masks them, but for those by which the firmware hears of
// something in system management mode. The firmware may name an I/O APIC that is not there.
func (a *ioapicInfo) maskPins() {
	version := a.read(ioapicVersion)
	if version == ^uint32(0) {
		a.regs = 0
		return
	}
	a.pins = version>>16&0xff + 1
	for p := uint32(0); p < a.pins; p++ {
		if a.read(ioapicRedirect+2*p)&redirectMode != redirectSMI {
			a.write(ioapicRedirect+2*p, redirectMasked)
		}
	}
}

func ioapicFor(gsi uint32) (*ioapicInfo, uint32) {
	for i := uint32(0); i < acpi.nIOAPIC; i++ {
		a := &acpi.ioapics[i]
		if a.regs != 0 && gsi >= a.gsi && gsi-a.gsi < a.pins {
			return a, gsi - a.gsi
		}
	}
	return nil, 0
}

// routeISA returns the GSI and the polarity and trigger bits of an ISA interrupt (ACPI 6.5, section
// 5.2.12.5 "Interrupt Source Override Structure").
func routeISA(irq uint32) (gsi, bits uint32) {
	for i := uint32(0); i < acpi.nOverride; i++ {
		o := &acpi.overrides[i]
		if o.irq != irq {
			continue
		}
		if o.flags&3 == 3 {
			bits |= redirectLow
		}
		if o.flags>>2&3 == 3 {
			bits |= redirectLevel
		}
		return o.gsi, bits
	}
	return irq, 0
}

// bindISA connects an ISA interrupt with the counter fd, on the boot CPU. One
// that a PCI device drives is level-triggered, whatever the tables leave out. With an
// entry of an IOMMU's table, less one, from bit pinEntry of pci on, the pin names that
// and stays masked: the entry is made next.
func bindISA(irq, fd, pci uint64) uint64 {
	if irq > 15 || !isCounter(fd) {
		return errno(syscall.EINVAL)
	}
	gsi, bits := routeISA(uint32(irq))
	if pci&1 != 0 {
		bits |= redirectLevel
	}
	a, pin := ioapicFor(gsi)
	if a == nil {
		return errno(syscall.ENODEV)
	}
	c := &cpus[0]
	irqLock.lock()
	if c.hasGSI(gsi) {
		irqLock.unlock()
		return errno(syscall.EBUSY)
	}
	n := c.takeVector(irqBinding{fd: uint32(fd), gsi: gsi, low: bits, level: bits&redirectLevel != 0})
	if b := bindingOf(n); b != nil {
		high, masked := c.apicID<<24, uint32(0)
		if entry := uint32(pci >> pinEntry); entry != 0 {
			high, masked = (entry-1)<<17|redirectEntry, redirectMasked
		}
		a.write(ioapicRedirect+2*pin+1, high)
		a.write(ioapicRedirect+2*pin, b.low|masked)
	}
	irqLock.unlock()
	return n
}

// hasGSI reports whether a vector of c is bound to gsi already.
func (c *CPU) hasGSI(gsi uint32) bool {
	for v := uint32(vectorDevice); v < deviceEnd; v++ {
		if b := c.binding(v); b != nil && b.gsi == gsi {
			return true
		}
	}
	return false
}
