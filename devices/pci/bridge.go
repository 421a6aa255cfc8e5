package pci

import "fmt"

// MaxBus is the highest bus that a function can be on. Firmware numbers the buses in the order of their bridges, so bus N
// takes N bridges. They are the other functions of the host bridge's slot.
//
// A bridge only routes configuration accesses. The functions behind it answer wherever their BARs are, whatever its windows
// say.
const MaxBus = perSlot - 1

// perBus is how many functions a bus can have.
const perBus = Slots * perSlot

// Registers of a bridge's header, of type 1.
const (
	headerBridge = 1

	regBusNumbers     = 0x18
	regSecondaryBus   = 0x19
	regIOWindow       = 0x1C
	regMemoryWindow   = 0x20
	regPrefetchWindow = 0x24
	regPrefetchUpper  = 0x28 // the base, and then the limit
)

// pciBridgeID is that of a generic PCI-to-PCI bridge.
var pciBridgeID = ID{Vendor: 0x1B36, Device: 0x0001, Class: 0x06_04_00}

func (f *Function) buildBridge() {
	const has64Bits = 0x0001_0001
	f.config[regHeaderType] = headerBridge
	f.allow(regBusNumbers, 0xFFFF_FFFF)
	f.allow(regIOWindow, 0xF0F0)
	f.allow(regMemoryWindow, 0xFFF0_FFF0)
	f.allow(regPrefetchWindow, 0xFFF0_FFF0)
	f.put32(regPrefetchWindow, has64Bits)
	f.allow(regPrefetchUpper, 0xFFFF_FFFF)
	f.allow(regPrefetchUpper+4, 0xFFFF_FFFF)
}

// AddToBus makes f function 0 of a slot on bus 1 to MaxBus, and adds the bridges that this takes. It needs firmware to
// configure them, and the function cannot be removed.
func (r *Root) AddToBus(bus, slot int, f *Function) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if bus < 1 || bus > MaxBus || !r.cfg.Unconfigured {
		return fmt.Errorf("%w: %s: bus %d asked: a machine with firmware has buses 1 to %d", ErrFunction, f.Name, bus, MaxBus)
	}
	for n := r.bridges() + 1; n <= bus; n++ {
		bridge := &Function{Name: fmt.Sprint("bridge", n), ID: pciBridgeID, Conventional: true, LegacyIO: true, isBridge: true}
		if err := r.add(0, 0, n, bridge); err != nil {
			return err
		}
		r.functions = append(r.functions, make([]*Function, perBus)...)
	}
	return r.add(bus, slot, 0, f)
}

func (r *Root) bridges() int { return len(r.functions)/perBus - 1 }

// Bridges returns the number of bridges, which is also that of the last bus.
func (r *Root) Bridges() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bridges()
}

// functionAt returns the function at a bus, slot and function number as the guest has assigned them; nil if there is none.
// mu is held.
func (r *Root) functionAt(address uint64) *Function {
	bus, devfn := address/perBus, int(address%perBus)
	if bus == 0 {
		return r.functions[devfn]
	}
	for n := 1; n <= r.bridges(); n++ {
		if uint64(r.functions[n].config[regSecondaryBus]) == bus {
			return r.functions[n*perBus+devfn]
		}
	}
	return nil
}
