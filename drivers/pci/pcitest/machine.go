package pcitest

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
)

// Machine is a pci.Machine whose functions are fake ones.
type Machine struct {
	Mem *Memory

	mu        sync.Mutex
	functions map[pci.Address]*Function
	msis      []*Interrupt // by the data of their message
	lines     map[int]*Interrupt
	slots     []*Slot
}

var _ pci.Machine = (*Machine)(nil)

// New returns a machine without devices.
func New() *Machine {
	return &Machine{Mem: NewMemory(), functions: map[pci.Address]*Function{}, lines: map[int]*Interrupt{}}
}

// Plug puts a function in a place. Unplug takes it out: from then on its registers
// read as all ones.
func (m *Machine) Plug(a pci.Address, f *Function) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f.machine = m
	m.functions[a] = f
}

// Unplug takes out what is at a.
func (m *Machine) Unplug(a pci.Address) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.functions[a].gone.Store(true)
	delete(m.functions, a)
}

// Segments implements pci.Machine: one segment.
func (m *Machine) Segments() []pci.Segment { return []pci.Segment{{First: 0, Last: 255}} }

// Config implements pci.Machine.
func (m *Machine) Config(a pci.Address) pci.Registers {
	return registers{config{m, a}, 4096}
}

// Memory implements pci.Machine.
func (m *Machine) Memory(addr uint64, n uint32) (pci.Registers, error) {
	return m.window(addr, n, false)
}

// Ports implements pci.Machine.
func (m *Machine) Ports(base uint16, n uint32) pci.Registers {
	r, err := m.window(uint64(base), n, true)
	if err != nil {
		panic(err)
	}
	return r
}

// window finds whose registers are at an address.
func (m *Machine) window(addr uint64, n uint32, ports bool) (pci.Registers, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.slots {
		if !ports && s.routes(addr) {
			return registers{slotWindow{s, addr}, n}, nil
		}
	}
	for _, f := range m.functions {
		for i := range f.bars {
			b := &f.bars[i]
			if b.model != nil && b.ports == ports && f.address(i) == addr && uint64(n) <= b.size {
				return registers{&window{f, b.model}, n}, nil
			}
		}
	}
	return nil, fmt.Errorf("there are no registers at %#x", addr)
}

// DMA implements pci.Machine.
func (m *Machine) DMA() dma.Memory { return m.Mem }

// MSI implements pci.Machine.
func (m *Machine) MSI() (pci.Message, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := newInterrupt(uint32(len(m.msis)))
	m.msis = append(m.msis, i)
	return i, nil
}

// Line implements pci.Machine.
func (m *Machine) Line(irq int) (pci.Interrupt, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lines[irq] != nil {
		return nil, errors.New("the line has a driver")
	}
	m.lines[irq] = newInterrupt(0)
	return m.lines[irq], nil
}

// Send delivers a device's MSI write.
func (m *Machine) Send(addr uint64, data uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if addr != msiAddress || int(data) >= len(m.msis) {
		panic(fmt.Sprintf("a device sends %#x to %#x, which is no interrupt", data, addr))
	}
	m.msis[data].Raise()
}

// Raise raises an interrupt line.
func (m *Machine) Raise(irq int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := m.lines[irq]; i != nil {
		i.Raise()
	}
}

// Unmasked returns how often a line was unmasked.
func (m *Machine) Unmasked(irq int) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return int(m.lines[irq].done.Load())
}

// Close ends whoever waits for an interrupt.
func (m *Machine) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range m.msis {
		_ = i.Close()
	}
	for _, i := range m.lines {
		_ = i.Close()
	}
}

// msiAddress is where all messages go.
const msiAddress = 0xfee00000

// Interrupt is a fake pci.Message.
type Interrupt struct {
	data   uint32
	came   chan struct{}
	once   sync.Once
	closed chan struct{}
	done   atomic.Int32

	Assigned atomic.Bool
	AtLimit  atomic.Int64 // what Limited returns next
}

func newInterrupt(data uint32) *Interrupt {
	return &Interrupt{data: data, came: make(chan struct{}, 1), closed: make(chan struct{})}
}

// Raise lets Wait return.
func (i *Interrupt) Raise() {
	select {
	case i.came <- struct{}{}:
	default:
	}
}

// Wait implements pci.Interrupt.
func (i *Interrupt) Wait() error {
	select {
	case <-i.came:
		return nil
	case <-i.closed:
		return errors.New("closed")
	}
}

// Done implements pci.Interrupt.
func (i *Interrupt) Done() { i.done.Add(1) }

// Close implements pci.Interrupt.
func (i *Interrupt) Close() error {
	i.once.Do(func() { close(i.closed) })
	return nil
}

// Message implements pci.Message.
func (i *Interrupt) Message() (addr uint64, data uint32) { return msiAddress, i.data }

// SetAssigned implements pci.Message.
func (i *Interrupt) SetAssigned() { i.Assigned.Store(true) }

// Limited implements pci.Message.
func (i *Interrupt) Limited() time.Duration { return time.Duration(i.AtLimit.Swap(0)) }

// LastMSI returns the interrupt that MSI has returned last.
func (m *Machine) LastMSI() *Interrupt {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.msis[len(m.msis)-1]
}

// OpenMSIs counts the interrupts of MSI that are not closed.
func (m *Machine) OpenMSIs() (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, i := range m.msis {
		select {
		case <-i.closed:
		default:
			n++
		}
	}
	return n
}
