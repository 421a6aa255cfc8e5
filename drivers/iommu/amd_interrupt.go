package iommu

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/iommu/firmware"
	"ringo/drivers/pci"
)

// Interrupt remapping of AMD-Vi: each domain has a table, and the data of a
// message is the number of an entry. The pins of I/O APICs go around it: nobody but the
// nucleus says what they send.
const (
	senderEntries = 512 // as many as every unit takes
	senderLength  = 9 << 1

	senderVector = 16
	senderCPU    = 8

	// fchIOAPIC is the requester ID of the chip set's I/O APIC, 00:14.0. Some firmware names another.
	fchIOAPIC = 0x14 << 3
)

// senders is a domain's table.
type senders struct {
	a  *amd
	at uint64

	mu sync.Mutex
	// words are the entries. In x2APIC mode each has four words, with the vector in the third.
	words []atomic.Uint32
}

// entry returns the words of entry i. The first has the bit that makes it valid.
func (s *senders) entry(i int) []atomic.Uint32 {
	n := len(s.words) / senderEntries
	return s.words[i*n:][:n]
}

func (s *senders) set(i int, cpu, vector uint32) {
	e, first := s.entry(i), entryPresent|cpu<<senderCPU
	if s.a.x2APIC {
		e[2].Store(vector)
	} else {
		first |= vector << senderVector
	}
	e[0].Store(first)
}

// remaps says whether the unit can do it: the firmware names the I/O APICs then.
func (a *amd) remaps() bool {
	for _, s := range a.Scopes {
		if s.Kind == firmware.IOAPIC {
			return true
		}
	}
	return false
}

// spare exempts from remapping the interrupts of I/O APICs, of timers and of the unit itself. All others need an entry
// from now on.
func (a *amd) spare() {
	for i := 2; i < len(a.devices); i += 4 {
		a.devices[i].Or(amdInterrupts)
	}
	a.spared = []uint16{a.Function}
	if a.Segment == 0 {
		a.spared = append(a.spared, fchIOAPIC)
	}
	for _, s := range a.Scopes {
		if s.Kind == firmware.IOAPIC || s.Kind == firmware.HPET {
			a.spared = append(a.spared, s.From)
		}
	}
	for _, r := range a.spared {
		a.devices[4*int(r)+2].And(^uint64(amdInterrupts))
	}
}

// isSpared reports whether a requester's interrupts pass unchanged. A PCI function can have such an ID too: the SMBus
// controller shares its ID with the I/O APIC.
func (a *amd) isSpared(requester uint16) bool { return slices.Contains(a.spared, requester) }

// sendersOf gives the table of a domain.
func (a *amd) sendersOf(d *Domain) (*senders, error) {
	if s := a.tables[d]; s != nil {
		return s, nil
	}
	bytes := 4 * senderEntries
	if a.x2APIC {
		bytes *= 4
	}
	b, err := a.mem.Alloc(bytes, 0)
	if err != nil {
		return nil, err
	}
	s := &senders{a: a, at: b.Addr, words: dma.View[atomic.Uint32](b.Bytes[:bytes])}
	a.tables[d] = s
	return s, nil
}

// guardBy has a device send the interrupts that its domain's table names.
func (a *amd) guardBy(d *pci.Device, domain *Domain) {
	if s := a.tables[domain]; s != nil && !slices.ContainsFunc(d.Requesters(), a.isSpared) {
		d.SendBy(&amdGuard{s: s, requesters: d.Requesters()})
	}
}

// amdGuard is what a device's interrupts go by. It implements pci.Remapper.
type amdGuard struct {
	s          *senders
	requesters []uint16
	used       []int
}

var _ pci.Remapper = (*amdGuard)(nil)

// Remap implements pci.Remapper.
func (g *amdGuard) Remap(addr uint64, data uint32) (uint64, uint32, error) {
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	for i := range senderEntries {
		if g.s.entry(i)[0].Load() == 0 {
			g.used = append(g.used, i)
			g.s.set(i, uint32(addr>>12)&0xff, data&0xff)
			return addr, uint32(i), g.s.a.forgetSenders(g.requesters)
		}
	}
	return 0, 0, errors.New("all entries of the device's table of interrupts are in use")
}

// Forget implements pci.Remapper.
func (g *amdGuard) Forget() {
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	for _, i := range g.used {
		g.s.entry(i)[0].Store(0)
	}
	g.used = nil
	if err := g.s.a.forgetSenders(g.requesters); err != nil {
		g.s.a.broken(err)
	}
}

func (a *amd) forgetSenders(requesters []uint16) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range requesters {
		a.queue.put(amdForgetTable|uint64(r), 0)
	}
	return a.queue.finish()
}
