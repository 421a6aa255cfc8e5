package nucleus

import (
	"errors"
	"sync/atomic"
	"syscall"
)

// PinRouter leads the interrupts of I/O APICs through a table of an IOMMU.
type PinRouter interface {
	// Entry is the number of the entry for a pin of the I/O APIC that the firmware gives
	// an ID.
	Entry(ioapic uint8, pin uint32) (uint16, error)
	// Route has the entry lead to a vector of the CPU with an APIC ID.
	Route(ioapic uint8, entry uint16, apic uint32, vector uint8, level bool) error
}

var pinRouter atomic.Pointer[PinRouter]

// RoutePins has all pins go by the router from now on. None is in use yet.
func RoutePins(r PinRouter) error {
	for i := range acpi.ioapics[:acpi.nIOAPIC] {
		a := &acpi.ioapics[i]
		for pin := range a.pins {
			if cpus[0].hasGSI(a.gsi + pin) {
				return errors.New("a pin of an I/O APIC is in use already")
			}
			if _, err := r.Entry(a.id, pin); err != nil {
				return err
			}
		}
	}
	pinRouter.Store(&r)
	return nil
}

// IOAPICs are the IDs of the machine's I/O APICs, with how many pins each has.
func IOAPICs() map[uint8]uint32 {
	all := map[uint8]uint32{}
	for _, a := range acpi.ioapics[:acpi.nIOAPIC] {
		if a.regs != 0 {
			all[a.id] = a.pins
		}
	}
	return all
}

// X2APIC reports whether the processors' local APICs have IDs of 32 bits.
func X2APIC() bool { return apicPage == 0 }

// newPin connects ISA interrupt irq, which a PCI device drives if pci is 1.
func newPin(name string, irq int, pci uintptr) (*Interrupt, error) {
	r := pinRouter.Load()
	gsi, _ := routeISA(uint32(irq))
	a, pin := ioapicFor(gsi)
	if r == nil || a == nil {
		return newInterrupt(name, callBindISA, uintptr(irq), pci)
	}
	entry, err := (*r).Entry(a.id, pin)
	if err != nil {
		return nil, err
	}
	i, err := newInterrupt(name, callBindISA, uintptr(irq), pci|(uintptr(entry)+1)<<pinEntry)
	if err != nil {
		return nil, err
	}
	b := bindingOf(uint64(i.irq))
	if err := (*r).Route(a.id, entry, cpus[i.irq>>8].apicID, uint8(i.irq), b.level); err != nil {
		_ = i.Close()
		return nil, err
	}
	syscall.RawSyscall(callUnmaskIRQ, i.irq, 1, 0)
	return i, nil
}
