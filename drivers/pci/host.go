package pci

import (
	"fmt"
	"sync"

	"ringo/drivers/dma"
	"ringo/memory"
	"ringo/nucleus"
	"ringo/nucleus/reg"
)

// Host is the machine that this program runs on.
func Host() Machine {
	return &host{buses: map[uint32]*mmio{}, windows: map[window]*mmio{}}
}

type host struct {
	mu      sync.Mutex
	buses   map[uint32]*mmio // configuration space by segment and bus
	windows map[window]*mmio // registers; a mapping is for good, so it is used again
}

type window struct {
	addr uint64
	n    uint32
}

// Segments returns what the firmware's MCFG names. Without one there are only the
// ports, which reach segment 0.
func (h *host) Segments() []Segment {
	var list []Segment
	for _, s := range nucleus.PCISegments() {
		list = append(list, Segment{s.Number, s.First, s.Last})
	}
	if list == nil {
		list = []Segment{{0, 0, 255}}
	}
	return list
}

// busBytes is the configuration space of a bus: 32 devices with 8 functions of
// 4 KiB each.
const busBytes = 1 << 20

func (h *host) Config(a Address) Registers {
	for _, s := range nucleus.PCISegments() {
		if s.Number != a.Segment || a.Bus < s.First || a.Bus > s.Last {
			continue
		}
		if bus := h.bus(a, uint64(s.Base)+uint64(a.Bus)*busBytes); bus != nil {
			return mappedConfig{bus.part(uint32(a.Device)<<15|uint32(a.Function)<<12, 4096)}
		}
	}
	return portConfig{configPorts(1<<31 | uint32(a.Bus)<<16 | uint32(a.Device)<<11 | uint32(a.Function)<<8)}
}

// configSpace is the configuration space of one of the machine's own functions.
type configSpace interface {
	Registers
	// remap writes the command register while the other CPUs wait.
	remap(command uint16)
	noteBusMaster()
}

// These two watch the writes of the command register. A scan makes one for each possible device. A single type around
// configSpace would cost an allocation each time, and a start 5 ms.
type (
	mappedConfig struct{ *mmio }
	portConfig   struct{ configPorts }
)

func (c mappedConfig) Store16(off uint32, v uint16) { storeWatched(c.mmio, off, v) }
func (c portConfig) Store16(off uint32, v uint16)   { storeWatched(c.configPorts, off, v) }

func storeWatched(c configSpace, off uint32, v uint16) {
	// Bridges go on forwarding in a warm restart, since the firmware's own devices may be behind them.
	if off == regCommand && v&commandMaster != 0 && c.Load8(regHeader)&^headerMulti != headerBridge {
		c.noteBusMaster()
	}
	if off == regCommand && remapsRacily(c, v) {
		c.remap(v)
		return
	}
	c.Store16(off, v)
}

// bus maps the configuration space of a bus when it is first looked at.
func (h *host) bus(a Address, base uint64) *mmio {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := uint32(a.Segment)<<8 | uint32(a.Bus)
	if _, known := h.buses[key]; !known {
		h.buses[key], _ = mapRegisters(base, busBytes)
	}
	return h.buses[key]
}

func (h *host) Memory(addr uint64, n uint32) (Registers, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := window{addr, n}
	if m := h.windows[w]; m != nil {
		return m, nil
	}
	m, err := mapRegisters(addr, n)
	if err != nil {
		return nil, err
	}
	h.windows[w] = m
	return m, nil
}

func mapRegisters(addr uint64, n uint32) (*mmio, error) {
	p, err := nucleus.MapMMIO(memory.HPA(addr), uintptr(n))
	if err != nil {
		return nil, err
	}
	return &mmio{p, n}, nil
}

func (h *host) Ports(base uint16, n uint32) Registers { return ports{base, n} }

func (h *host) MSI() (Message, error) {
	i, err := nucleus.MSI(-1)
	if err != nil {
		return nil, err
	}
	return i, nil
}

func (h *host) Line(irq int) (Interrupt, error) {
	i, err := nucleus.PCILine(irq)
	if err != nil {
		return nil, err
	}
	return i, nil
}

func (h *host) DMA() dma.Memory { return dma.Host }

// ports are registers in the space of I/O ports.
type ports struct {
	base uint16
	n    uint32
}

func (p ports) at(off, width uint32) uint16 {
	if off+width > p.n || off+width < off {
		panic(fmt.Sprintf("register %#x of %d ports", off, p.n))
	}
	return p.base + uint16(off)
}

func (p ports) Load8(off uint32) uint8   { return reg.In8(p.at(off, 1)) }
func (p ports) Load16(off uint32) uint16 { return reg.In16(p.at(off, 2)) }
func (p ports) Load32(off uint32) uint32 { return reg.In32(p.at(off, 4)) }
func (p ports) Load64(off uint32) uint64 {
	return uint64(p.Load32(off)) | uint64(p.Load32(off+4))<<32
}
func (p ports) Store8(off uint32, v uint8)   { reg.Out8(p.at(off, 1), v) }
func (p ports) Store16(off uint32, v uint16) { reg.Out16(p.at(off, 2), v) }
func (p ports) Store32(off uint32, v uint32) { reg.Out32(p.at(off, 4), v) }
func (p ports) Store64(off uint32, v uint64) {
	p.Store32(off, uint32(v))
	p.Store32(off+4, uint32(v>>32))
}

// configPorts is the configuration space of a function by ports CF8H and CFCH
// (PCI Local Bus Specification 3.0, section 3.2.2.3.2). They reach 256 bytes;
// beyond them there is nothing.
type configPorts uint32

// configMutex is held from the address to the data.
var configMutex sync.Mutex

func (c configPorts) port(off uint32) uint16 {
	reg.Out32(0xcf8, uint32(c)|off&0xfc)
	return 0xcfc + uint16(off&3)
}

func (c configPorts) Load8(off uint32) uint8   { return uint8(c.Load32(off&^3) >> (off & 3 * 8)) }
func (c configPorts) Load16(off uint32) uint16 { return uint16(c.Load32(off&^3) >> (off & 2 * 8)) }
func (c configPorts) Load64(off uint32) uint64 {
	return uint64(c.Load32(off)) | uint64(c.Load32(off+4))<<32
}

func (c configPorts) Load32(off uint32) uint32 {
	if off > 0xff {
		return ^uint32(0)
	}
	configMutex.Lock()
	defer configMutex.Unlock()
	return reg.In32(c.port(off))
}

// store makes one access to the data port, if there is such a register.
func (c configPorts) store(off uint32, out func(port uint16)) {
	if off > 0xff {
		return
	}
	configMutex.Lock()
	defer configMutex.Unlock()
	out(c.port(off))
}

func (c configPorts) Store8(off uint32, v uint8)   { c.store(off, func(p uint16) { reg.Out8(p, v) }) }
func (c configPorts) Store16(off uint32, v uint16) { c.store(off, func(p uint16) { reg.Out16(p, v) }) }
func (c configPorts) Store32(off uint32, v uint32) { c.store(off, func(p uint16) { reg.Out32(p, v) }) }
func (c configPorts) Store64(off uint32, v uint64) {
	c.Store32(off, uint32(v))
	c.Store32(off+4, uint32(v>>32))
}
