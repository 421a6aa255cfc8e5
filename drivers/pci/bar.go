package pci

import (
	"fmt"
)

// BAR is a base address register: where a device has its registers.
type BAR struct {
	Addr  uint64
	Size  uint64
	Ports bool // in the space of I/O ports
	// Wide takes the next register too. Prefetch says that reads have no side effects.
	Wide, Prefetch bool
}

// Bits of a base address register.
const (
	barPorts    = 1 << 0
	barWide     = 2 << 1 // the next one has the upper half
	barWidths   = 3 << 1
	barPrefetch = 1 << 3
	nBARs       = 6
)

// BAR reads base address register i, 0 to 5. To learn the size it writes all ones,
// and the device does not answer meanwhile: no driver may be using it.
func (d *Device) BAR(i int) (BAR, error) {
	if i < 0 || i >= nBARs {
		return BAR{}, fmt.Errorf("%v: base address register %d: %w", d, i, ErrAbsent)
	}
	if d.PF != nil {
		return d.vfBAR(i)
	}
	command := d.Config.Load16(regCommand)
	d.Config.Store16(regCommand, command&^(commandPorts|commandMemory))
	b, implemented := d.sizeBAR(regBAR0+4*uint32(i), i < nBARs-1)
	d.Config.Store16(regCommand, command)
	switch {
	case d.Gone():
		return BAR{}, fmt.Errorf("%v does not answer", d)
	case !implemented:
		return BAR{}, fmt.Errorf("%v: base address register %d: %w", d, i, ErrAbsent)
	case b.Ports && !validPort(b.Addr): // common on a server, which has too few I/O ports for all slots; drivers prefer memory
		return b, fmt.Errorf("%v: the firmware gave base address register %d no address: %w", d, i, ErrAbsent)
	case b.Addr == 0:
		return b, fmt.Errorf("%v: the firmware gave base address register %d no address", d, i)
	}
	return b, nil
}

func validPort(addr uint64) bool { return addr != 0 && addr <= 0xffff }

// decoding returns the command bits that enable the BARs. I/O ports stay off if a BAR for them has no address, since
// the device would then answer at the chip set's ports.
func (d *Device) decoding() uint16 {
	for i := uint32(0); i < nBARs; i++ {
		switch low := d.Config.Load32(regBAR0 + 4*i); {
		case low&barPorts != 0 && !validPort(uint64(low&^3)):
			return commandMemory
		case low&(barPorts|barWidths) == barWide:
			i++
		}
	}
	return commandMemory | commandPorts
}

// sizeBAR probes the BAR at an offset of configuration space, while it decodes nothing. hasNext is false
// for the last of six.
func (d *Device) sizeBAR(at uint32, hasNext bool) (b BAR, implemented bool) {
	low, mask := d.probe(at)
	if mask == 0 {
		return BAR{}, false
	}
	b = BAR{Addr: uint64(low &^ 0xf), Ports: low&barPorts != 0}
	size := uint64(mask&^0xf) | 0xffffffff<<32
	switch {
	case b.Ports:
		b.Addr, size = uint64(low&^3), uint64(mask&^3|0xffff0000)|0xffffffff<<32
	case low&barWidths == barWide && hasNext:
		high, mask := d.probe(at + 4)
		b.Addr |= uint64(high) << 32
		size = size&0xffffffff | uint64(mask)<<32
	}
	b.Wide, b.Prefetch = !b.Ports && low&barWidths == barWide, !b.Ports && low&barPrefetch != 0
	b.Size = -size
	return b, true
}

// MemoryAddresses returns where the memory BARs begin. Unlike BAR it does not disturb the device.
func (d *Device) MemoryAddresses() (all []uint64) {
	for i := uint32(0); i < nBARs; i++ {
		low := d.Config.Load32(regBAR0 + 4*i)
		at := uint64(low &^ 0xf)
		if low&(barPorts|barWidths) == barWide && i < nBARs-1 {
			i++
			at |= uint64(d.Config.Load32(regBAR0+4*i)) << 32
		}
		if low&barPorts == 0 && at != 0 {
			all = append(all, at)
		}
	}
	return all
}

// probe returns the register's value and which of its bits can be written.
func (d *Device) probe(at uint32) (value, mask uint32) {
	value = d.Config.Load32(at)
	d.Config.Store32(at, ^uint32(0))
	mask = d.Config.Load32(at)
	d.Config.Store32(at, value)
	return value, mask
}

// Registers returns access to what base address register i points to, at most 4 GiB
// less one byte of it.
func (d *Device) Registers(i int) (Registers, error) {
	b, err := d.BAR(i)
	if err != nil {
		return nil, err
	}
	r, err := d.Map(b, uint32(min(b.Size, 1<<32-1)))
	if err != nil {
		return nil, fmt.Errorf("%v: registers %d: %w", d, i, err)
	}
	return r, nil
}

// Map returns access to the first n bytes of one of the device's BARs.
func (d *Device) Map(b BAR, n uint32) (Registers, error) {
	if b.Ports {
		return d.m.Ports(uint16(b.Addr), n), nil
	}
	r, err := d.m.Memory(b.Addr, n)
	if err != nil || d.card == nil {
		return r, err
	}
	return cardRegisters{r, d.card}, nil
}
