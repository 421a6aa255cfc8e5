package iommu

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/nucleus"
)

// Interrupt remapping. Each interrupt of a device or of a pin has an entry
// of a table, which says who may send it, and to which vector of which CPU it goes.
const (
	remapEntries = 8192 // as a power of two: 12 in the register, plus 1
	remapSize    = 12
	remapX2APIC  = 1 << 11

	entryPresent     = 1 << 0
	entryLevel       = 1 << 4
	entryVector      = 16
	entryCPU         = 32
	entrySender      = 1 << 18 // of the second word: it is one requester
	entryBus         = 2 << 18 // or any of a range of buses
	entryAnyFunction = 3 << 16 // with entrySender: the function number is not compared
	forgetOne        = 1 << 4
	forgetEntry      = 32
	messageFormat    = 1 << 4 // of the address: it names an entry
)

// remapper is a unit's table.
type remapper struct {
	v       *vtd
	entries entries
	x2apic  bool

	mu   sync.Mutex
	free []uint16
	pins map[uint8]uint16 // first entry of each I/O APIC, by its ID
	from map[uint8]uint64 // and who sends its interrupts
}

var errNoEntry = errors.New("all entries of the IOMMU's table of interrupts are in use")

// newRemapper turns remapping on. Messages that name no entry are stopped from then on.
func newRemapper(v *vtd, x2apic bool) (*remapper, error) {
	b, err := v.mem.Alloc(remapEntries*16, 0)
	if err != nil {
		return nil, err
	}
	r := &remapper{v: v, entries: dma.View[atomic.Uint64](b.Bytes), x2apic: x2apic, pins: map[uint8]uint16{}, from: map[uint8]uint64{}}
	v.written(r.entries)
	for i := range remapEntries {
		r.free = append(r.free, uint16(remapEntries-1-i))
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	at := b.Addr | remapSize
	if x2apic {
		at |= remapX2APIC
	}
	v.regs.Store64(regRemapping, at)
	if err := v.command(cmdRemapTable, true); err != nil {
		return nil, err
	}
	v.queue.put(forgetEntries, 0)
	if err := v.queue.finish(); err != nil {
		return nil, err
	}
	return r, v.command(cmdRemap, true)
}

// set writes an entry, or takes it away if there is no vector.
func (r *remapper) set(i uint16, sender uint64, cpu uint32, vector uint8, level bool) error {
	e := r.entries[2*int(i):][:2]
	e[0].Store(0)
	if vector != 0 {
		e[1].Store(sender)
		if !r.x2apic {
			cpu <<= 8
		}
		word := entryPresent | uint64(vector)<<entryVector | uint64(cpu)<<entryCPU
		if level {
			word |= entryLevel
		}
		e[0].Store(word)
	}
	r.v.written(e)
	r.v.mu.Lock()
	defer r.v.mu.Unlock()
	r.v.queue.put(forgetEntries|forgetOne|uint64(i)<<forgetEntry, 0)
	return r.v.queue.finish()
}

// take returns n free entries that follow each other, the first of which it returns.
func (r *remapper) take(n int) (uint16, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for last := len(r.free); last >= n; last-- {
		part := r.free[last-n : last]
		if int(part[0])-int(part[n-1]) == n-1 {
			first := part[n-1]
			r.free = slices.Delete(r.free, last-n, last)
			return first, nil
		}
	}
	return 0, errNoEntry
}

// guard is what a device's interrupts go by. It implements pci.Remapper.
type guard struct {
	r      *remapper
	sender uint64
	used   []uint16
}

var _ pci.Remapper = (*guard)(nil)

// senderOf is what an entry says of the device that may use it. A bridge from PCI Express
// to PCI may send what comes from its bus under any number of that.
func senderOf(d *pci.Device) uint64 {
	all := d.Requesters()
	last := uint64(all[len(all)-1])
	if len(all) > 1 && last&0xff == 0 {
		return entryBus | last | last>>8
	}
	if own := uint64(all[0]); own != last && own>>3 == last>>3 { // an alias within the device
		return entrySender | entryAnyFunction | last
	}
	return entrySender | last
}

// Remap implements pci.Remapper.
func (g *guard) Remap(addr uint64, data uint32) (uint64, uint32, error) {
	i, err := g.r.take(1)
	if err != nil {
		return 0, 0, err
	}
	g.used = append(g.used, i)
	if err := g.r.set(i, g.sender, uint32(addr>>12&0xff), uint8(data), false); err != nil {
		return 0, 0, err
	}
	return 0xfee00000 | messageFormat | uint64(i)<<5, 0, nil
}

// Forget implements pci.Remapper.
func (g *guard) Forget() {
	for _, i := range g.used {
		if err := g.r.set(i, 0, 0, 0, false); err != nil {
			g.r.v.broken(err)
		}
	}
	g.r.mu.Lock()
	defer g.r.mu.Unlock()
	g.r.free = append(g.r.free, g.used...)
	g.used = nil
}

// pins leads the pins of all I/O APICs through the tables.
type pins struct{ units []*remapper }

var _ nucleus.PinRouter = (*pins)(nil)

func (p *pins) unit(ioapic uint8) *remapper {
	for _, r := range p.units {
		if _, is := r.from[ioapic]; is {
			return r
		}
	}
	return nil
}

// Entry gives the number of a pin's entry.
func (p *pins) Entry(ioapic uint8, pin uint32) (uint16, error) {
	r := p.unit(ioapic)
	if r == nil {
		return 0, fmt.Errorf("no IOMMU has the I/O APIC %d", ioapic)
	}
	return r.pins[ioapic] + uint16(pin), nil
}

// Route has an entry lead to a CPU. Which unit has it follows from the I/O APIC, whose
// pins have entries of their own.
func (p *pins) Route(ioapic uint8, entry uint16, cpu uint32, vector uint8, level bool) error {
	r := p.unit(ioapic)
	return r.set(entry, r.from[ioapic], cpu, vector, level)
}

// hold keeps entries for the pins of an I/O APIC.
func (r *remapper) hold(ioapic uint8, sender uint16, pins uint32) error {
	first, err := r.take(int(pins))
	if err != nil {
		return err
	}
	r.pins[ioapic], r.from[ioapic] = first, entrySender|uint64(sender)
	return nil
}
