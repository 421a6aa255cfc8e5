package pci

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

const slotAdvice = "restart the node, and enable hot-plug for the slot in the firmware's setup"

const (
	devCapPayload = 7 // Linux: PCI_EXP_DEVCAP_PAYLOAD
	// windowGranule is the unit of a bridge's memory windows.
	windowGranule = 1 << 20
	// barGranule keeps the BARs of different functions in different pages, which passthrough needs.
	barGranule = 4096
	noLine     = 0xff // in the interrupt line register: the firmware has routed none
)

// configure does for a new card what the firmware does for the cards that it finds at boot.
func (s *Slot) configure(functions []*Device) error {
	if err := s.matchPayloadSize(functions); err != nil {
		return err
	}
	for _, d := range functions {
		d.Config.Store16(regCommand, 0)
		d.Config.Store8(regLine, noLine)
		d.DisableASPM() // the port may still have it on for the last card
	}
	return s.assignBARs(functions)
}

// matchPayloadSize gives both ends of the link the same Max_Payload_Size. A larger packet is a fatal error.
func (s *Slot) matchPayloadSize(functions []*Device) error {
	const shift, smallest = 5, 128
	ports := s.port.Config.Load16(s.express+expressDevCtl) & devCtlPayload >> shift
	size := ports
	for _, d := range functions {
		if c := d.Capability(CapExpress); c != 0 {
			size = min(size, uint16(d.Config.Load32(c+expressDevCap)&devCapPayload))
		}
	}
	if size < ports {
		// Behind a switch, the root port splits completions by the size that the switch's other cards use.
		if kind, _ := s.port.expressType(); kind != typeRootPort {
			return fmt.Errorf("it takes packets of %d bytes, and its switch is set to %d; restart the node", smallest<<size, smallest<<ports)
		}
		s.port.setExpress(expressDevCtl, devCtlPayload, size<<shift)
	}
	for _, d := range functions {
		d.setExpress(expressDevCtl, devCtlPayload, size<<shift)
	}
	return nil
}

// newBAR is a memory BAR that needs an address.
type newBAR struct {
	BAR
	of       *Device
	register uint32
}

// assignBARs places the card's memory BARs in the windows of its port. I/O BARs get no address: no driver of a PCI
// Express disk needs them.
func (s *Slot) assignBARs(functions []*Device) error {
	var bars []newBAR
	var total uint64
	for _, d := range functions {
		for i := 0; i < nBARs; i++ {
			register := regBAR0 + 4*uint32(i)
			b, implemented := d.sizeBAR(register, i < nBARs-1)
			if b.Wide {
				i++
			}
			if !implemented || b.Ports {
				continue
			}
			if b.Size == 0 || b.Size&(b.Size-1) != 0 || b.Size > 1<<48 {
				return fmt.Errorf("%v: a base address register has the size %#x", d, b.Size)
			}
			b.Size = max(b.Size, barGranule)
			bars = append(bars, newBAR{b, d, register})
			total += b.Size
		}
	}
	slices.SortStableFunc(bars, func(a, b newBAR) int { return cmp.Compare(b.Size, a.Size) })
	if !s.placeBARs(bars) && (!s.takeWindow(total, bars[0].Size) || !s.placeBARs(bars)) {
		return fmt.Errorf("it needs %d KiB of MMIO space, which the firmware has not left at the slot; %s", total>>10, slotAdvice)
	}
	for _, b := range bars {
		b.of.Config.Store32(b.register, uint32(b.Addr))
		if b.Wide {
			b.of.Config.Store32(b.register+4, uint32(b.Addr>>32))
		}
	}
	if !s.answers() {
		return errors.New("it has gone again")
	}
	return nil
}

// placeBARs chooses addresses, and reports whether all BARs have one. The windows hold nothing but this card.
func (s *Slot) placeBARs(bars []newBAR) bool {
	var space busSpace
	space.window, space.prefetchWindow = s.port.windows()
	var taken []span
	for i := range bars {
		if !space.find(&bars[i].BAR, 1, taken) {
			return false
		}
		taken = append(taken, bars[i].times(1))
	}
	return true
}

// takeWindow gives a switch's port a window of at least size bytes, from what its neighbours leave of the switch's
// own. It reports whether there was room. A root port gets none, since only AML says which addresses its bus has.
func (s *Slot) takeWindow(size, align uint64) bool {
	if len(s.way) < 2 {
		return false
	}
	s.windows.Lock()
	defer s.windows.Unlock()
	m := s.port.m
	whole, _ := bridgeAt(m, s.way[len(s.way)-2].Address).windows()
	var taken []span
	for devfn := range uint16(256) {
		other := bridgeAt(m, AddressOf(s.port.Segment, uint16(s.port.Bus)<<8|devfn))
		if other.Gone() {
			continue
		}
		const bridgeBARs = regBAR0 + 4
		isBridge := other.Config.Load8(regHeader)&^headerMulti == headerBridge
		if !isBridge || (other.Config.Load32(regBAR0)|other.Config.Load32(bridgeBARs))&^0xf != 0 {
			return false // the size of a BAR cannot be read while it is in use
		}
		plain, prefetch := other.windows()
		taken = append(taken, prefetch)
		if other.Address != s.port.Address {
			taken = append(taken, plain)
		}
	}
	size = (size + windowGranule - 1) &^ (windowGranule - 1)
	align = max(align, windowGranule)
	for start := (whole.start + align - 1) &^ (align - 1); whole.contains(span{start, start + size}); start += align {
		if want := (span{start, start + size}); !slices.ContainsFunc(taken, want.overlaps) {
			s.port.Config.Store32(regMemoryBase, uint32(want.start>>16)|uint32(want.end-windowGranule))
			return true
		}
	}
	return false
}
