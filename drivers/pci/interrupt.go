package pci

import (
	"fmt"
)

// Registers of the MSI and MSI-X capabilities (PCI Local Bus Specification 3.0,
// sections 6.8.1 and 6.8.2).
const (
	msiControl = 2      // Linux: PCI_MSI_FLAGS
	msiAddress = 4      // Linux: PCI_MSI_ADDRESS_LO
	msiEnable  = 1 << 0 // Linux: PCI_MSI_FLAGS_ENABLE
	msiCount   = 7 << 4 // messages enabled, as a power of two; Linux: PCI_MSI_FLAGS_QSIZE
	msiWide    = 1 << 7 // the address has 64 bits; Linux: PCI_MSI_FLAGS_64BIT

	msiMaskable = 1 << 8 // Linux: PCI_MSI_FLAGS_MASKBIT

	msixControl  = 2       // Linux: PCI_MSIX_FLAGS
	msixTable    = 4       // offset, with the number of the base address register in it; Linux: PCI_MSIX_TABLE
	msixEnable   = 1 << 15 // Linux: PCI_MSIX_FLAGS_ENABLE
	msixMask     = 1 << 14 // of the whole function; Linux: PCI_MSIX_FLAGS_MASKALL
	msixSize     = 0x7ff   // entries, less one; Linux: PCI_MSIX_FLAGS_QSIZE
	msixEntry    = 16      // Linux: PCI_MSIX_ENTRY_SIZE
	msixData     = 8       // Linux: PCI_MSIX_ENTRY_DATA
	msixControls = 12      // of an entry; bit 0 masks it; Linux: PCI_MSIX_ENTRY_VECTOR_CTRL
)

// Interrupts connects up to n interrupts: what is sent as the device's message i
// comes to the i-th. They are spread over the CPUs. A device with fewer gives fewer,
// at least one: without MSI-X and MSI that is its line, which it may share.
func (d *Device) Interrupts(n int) ([]Interrupt, error) { return d.connect(max(n, 1), false) }

// OneInterrupt connects one interrupt for all of the device's messages. It prefers MSI, with which a
// device knows that it has only one.
func (d *Device) OneInterrupt() (Interrupt, error) {
	irqs, err := d.connect(1, true)
	if err != nil {
		return nil, err
	}
	return irqs[0], nil
}

func (d *Device) connect(n int, one bool) ([]Interrupt, error) {
	if len(d.irqs) != 0 {
		return nil, fmt.Errorf("%v has its interrupts already", d)
	}
	d.disableMessages() // the firmware may have enabled the other kind
	var err error
	switch msix, msi := d.Capability(CapMSIX), d.Capability(CapMSI); {
	case msi != 0 && (one || msix == 0):
		err = d.connectMSI(msi)
	case msix != 0:
		err = d.connectMSIX(n, one)
	default:
		err = d.connectLine()
	}
	if err != nil {
		d.CloseInterrupts()
		return nil, fmt.Errorf("%v: interrupts: %w", d, err)
	}
	return d.irqs, nil
}

// Messages says that the device's interrupts are its own, MSI-X or MSI, and no line.
func (d *Device) Messages() bool {
	if len(d.irqs) == 0 {
		return false
	}
	_, is := d.irqs[0].(Message)
	return is
}

// message takes a new interrupt of the machine.
func (d *Device) message() (addr uint64, data uint32, err error) {
	i, err := d.m.MSI()
	if err != nil {
		return 0, 0, err
	}
	d.irqs = append(d.irqs, i)
	d.watchMessages(d.irqs)
	addr, data = i.Message()
	if d.remap != nil {
		return d.remap.Remap(addr, data)
	}
	return addr, data, nil
}

// connectMSIX gives the first n entries a vector each. The others are masked, or share the last.
func (d *Device) connectMSIX(n int, share bool) error {
	bar, _, _ := d.MSIXTable()
	table, err := d.Registers(bar)
	if err != nil {
		return err
	}
	d.command(commandMemory, 0) // for the table
	x, err := d.EnableMSIX(table)
	if err != nil {
		return err
	}
	var addr uint64
	var data uint32
	for i := range x.size {
		if i < n {
			if addr, data, err = d.message(); err != nil && i == 0 {
				return err
			} else if err != nil {
				n = i // no vector is left for the others
			}
		}
		if i < n || share {
			x.set(i, addr, data)
		}
	}
	return nil
}

func (d *Device) connectMSI(c uint32) error {
	addr, data, err := d.message()
	if err != nil {
		return err
	}
	control := d.Config.Load16(c + msiControl)
	d.Config.Store32(c+msiAddress, uint32(addr))
	at := c + msiAddress + 4
	if control&msiWide != 0 {
		d.Config.Store32(at, uint32(addr>>32))
		at += 4
	}
	d.Config.Store16(at, uint16(data))
	if control&msiMaskable != 0 {
		d.Config.Store32(at+4, 0)
	}
	d.Config.Store16(c+msiControl, control&^msiCount|msiEnable)
	if msiNeedsINTx(d) {
		d.command(0, commandNoLine)
	}
	return nil
}

func (d *Device) connectLine() error {
	if d.Config.Load8(regPin) == 0 {
		return fmt.Errorf("it has none: %w", ErrAbsent)
	}
	irq := d.Config.Load8(regLine)
	i, err := shareLine(d.m, int(irq))
	if err != nil {
		return err
	}
	d.irqs = append(d.irqs, i)
	d.command(0, commandNoLine)
	return nil
}

// CloseInterrupts silences the device and ends all Waits.
func (d *Device) CloseInterrupts() {
	if !d.Gone() {
		d.command(commandNoLine, 0)
		d.disableMessages()
	}
	if d.remap != nil {
		d.remap.Forget()
	}
	d.watchMessages(nil)
	for _, i := range d.irqs {
		_ = i.Close()
	}
	d.irqs = nil
}

func (d *Device) disableMessages() {
	if c := d.Capability(CapMSIX); c != 0 {
		d.Config.Store16(c+msixControl, d.Config.Load16(c+msixControl)&^msixEnable)
	}
	if c := d.Capability(CapMSI); c != 0 {
		d.Config.Store16(c+msiControl, d.Config.Load16(c+msiControl)&^msiEnable)
	}
}

// MessagesEnabled reports whether MSI or MSI-X is on in the function.
func (d *Device) MessagesEnabled() bool {
	msix, msi := d.Capability(CapMSIX), d.Capability(CapMSI)
	return msix != 0 && d.Config.Load16(msix+msixControl)&msixEnable != 0 || msi != 0 && d.Config.Load16(msi+msiControl)&msiEnable != 0
}
