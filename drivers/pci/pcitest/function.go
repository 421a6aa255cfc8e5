package pcitest

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"
)

// Function is a fake PCI function.
type Function struct {
	Wakes  atomic.Int32 // how often it has left D3hot
	Resets atomic.Int32 // by FLR, or by the bridge above it
	// OnReset is called before a reset changes Config, which it may access.
	OnReset func()

	// Config is the configuration space. Bits of it can be written where writable
	// says so.
	Config   [4096]byte
	writable [4096]byte

	mu      sync.Mutex // guards Config
	bars    [6]bar
	machine *Machine
	gone    atomic.Bool
	nextCap uint32
	table   vectors
	msix    uint32 // its capability, 0: none
	// the offsets of these capabilities; 0: none
	power, express, lastExtended uint32

	sriov *SRIOV    // of a physical function
	vfBAR uint64    // of a virtual function: where its BAR 0 is
	ready time.Time // and when it begins to answer

	retryUntil time.Time                  // of a card in a slot: until then it asks for retries
	written    func(off uint32, v uint64) // of a slot's port: follows each write to Config
}

type bar struct {
	size  uint64
	ports bool
	model Model
}

// NewFunction returns a function without BARs. Its interrupt line is 11.
func NewFunction(vendor, product uint16, class uint32) *Function {
	f := &Function{nextCap: 0x40}
	binary.LittleEndian.PutUint16(f.Config[0:], vendor)
	binary.LittleEndian.PutUint16(f.Config[2:], product)
	binary.LittleEndian.PutUint32(f.Config[8:], class<<8)
	f.Config[0x3c], f.Config[0x3d] = 11, 1
	f.writable[4], f.writable[5] = 0x47, 0x05
	return f
}

// SetWritable says which bits of the configuration space can be written, from a byte on.
func (f *Function) SetWritable(at uint32, masks ...byte) { copy(f.writable[at:], masks) }

// SetBAR gives registers a place: 64-bit memory at a multiple of 64 GiB, or ports. The
// last one, number 5, has no room for 64 bits.
// Size is a power of two, at least 16.
func (f *Function) SetBAR(i int, size uint64, ports bool, m Model) {
	f.bars[i] = bar{size, ports, m}
	at := 0x10 + 4*i
	if ports {
		binary.LittleEndian.PutUint32(f.Config[at:], uint32(0x1000*(i+1))|1)
		binary.LittleEndian.PutUint32(f.writable[at:], uint32(-size)&0xffff)
		return
	}
	if i == len(f.bars)-1 {
		binary.LittleEndian.PutUint32(f.Config[at:], 0x60000000)
		binary.LittleEndian.PutUint32(f.writable[at:], uint32(-size))
		return
	}
	binary.LittleEndian.PutUint64(f.Config[at:], uint64(i+1)<<36|0xc)
	binary.LittleEndian.PutUint64(f.writable[at:], -size)
}

// SetBAR32 sets a 32-bit memory BAR, which leaves the next register free.
func (f *Function) SetBAR32(i int, size uint32, m Model) {
	f.bars[i] = bar{uint64(size), false, m}
	binary.LittleEndian.PutUint32(f.Config[0x10+4*i:], 0x70000000+uint32(i)<<24)
	binary.LittleEndian.PutUint32(f.writable[0x10+4*i:], -size)
}

// address is where the driver finds the registers.
func (f *Function) address(i int) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.vfBAR != 0 {
		return f.vfBAR
	}
	if f.bars[i].ports {
		return uint64(binary.LittleEndian.Uint32(f.Config[0x10+4*i:]) &^ 3)
	}
	if f.Config[0x10+4*i]&4 == 0 {
		return uint64(binary.LittleEndian.Uint32(f.Config[0x10+4*i:]) &^ 0xf)
	}
	return binary.LittleEndian.Uint64(f.Config[0x10+4*i:]) &^ 0xf
}

// AddCapability adds a capability and returns its offset. body is what follows the ID and the next pointer.
func (f *Function) AddCapability(id byte, body []byte) (at uint32) {
	at = f.nextCap
	f.nextCap += uint32(len(body)+2+3) &^ 3
	f.Config[6] |= 1 << 4
	f.Config[at], f.Config[at+1] = id, f.Config[0x34]
	copy(f.Config[at+2:], body)
	f.Config[0x34] = byte(at)
	return at
}

// AddMSIX gives the function n message-signalled interrupts, whose table has a base
// address register of its own.
func (f *Function) AddMSIX(n, bar int) {
	f.table.entries = make([][16]byte, n)
	for i := range f.table.entries {
		f.table.entries[i][12] = 1 // masked
	}
	f.SetBAR(bar, 4096*max(1, uint64(n)/256), false, &f.table)
	body := binary.LittleEndian.AppendUint16(nil, uint16(n-1))
	f.msix = f.AddCapability(0x11, binary.LittleEndian.AppendUint32(body, uint32(bar)))
	f.writable[f.msix+3] = 0xc0
}

// AddMSI gives the function one message-signalled interrupt.
func (f *Function) AddMSI() {
	at := f.AddCapability(5, make([]byte, 12))
	f.Config[at+2] = 1 << 7
	for i := at + 4; i < at+14; i++ {
		f.writable[i] = 0xff
	}
	f.writable[at+2] = 0x71
}

// AddExpress gives the function a PCI Express capability of version 2, with a type of port. With flr it
// has a function-level reset, at which it forgets all that can be written.
func (f *Function) AddExpress(kind byte, flr bool) {
	f.express = f.AddCapability(0x10, make([]byte, 0x3a))
	f.Config[f.express+2], f.Config[f.express+9] = kind<<4|2, 0x28 // No Snoop is enabled after a reset
	f.SetWritable(f.express+8, 0xff, 0x7f)
	if flr {
		f.Config[f.express+7] = 0x10
	}
}

// AddExtended adds an extended capability, all of whose body can be written, and returns its place.
func (f *Function) AddExtended(id uint16, body ...byte) (at uint32) {
	at = 0x100
	if f.lastExtended != 0 {
		at = f.lastExtended + 0x40
		binary.LittleEndian.PutUint16(f.Config[f.lastExtended+2:], uint16(at<<4|1))
	}
	f.lastExtended = at
	binary.LittleEndian.PutUint32(f.Config[at:], 1<<16|uint32(id))
	copy(f.Config[at+4:], body)
	f.SetWritable(at+4, bytes.Repeat([]byte{0xff}, len(body))...)
	return at
}

// ResetItself is a reset that a driver has asked for through the vendor's registers.
func (f *Function) ResetItself() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.forget()
}

// forget resets the function. The caller holds f.mu.
func (f *Function) forget() {
	f.Resets.Add(1)
	if f.OnReset != nil {
		f.OnReset()
	}
	if f.sriov != nil {
		f.sriov.reset()
	}
	for i, mask := range f.writable {
		if i < 0x100 {
			f.Config[i] &^= mask
		}
	}
	if f.express != 0 {
		f.Config[f.express+9] = 0x28
	}
}

// Sleep puts the function into state D3hot. When it wakes up it has forgotten its addresses.
func (f *Function) Sleep() {
	f.power = f.AddCapability(1, []byte{0, 0, 3, 0})
	f.writable[f.power+4] = 3
}

// write changes a byte of the configuration space.
func (f *Function) write(at uint32, v byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.power != 0 && at == f.power+4 && f.Config[at] != 0 && v == 0 {
		f.Wakes.Add(1)
		for i := 0x10; i < 0x28; i++ {
			f.Config[i] &^= f.writable[i]
		}
	}
	f.Config[at] = f.Config[at]&^f.writable[at] | v&f.writable[at]
	if f.express != 0 && at == f.express+9 && v&0x80 != 0 && f.Config[f.express+7]&0x10 != 0 {
		f.forget()
	}
}

// Interrupt sends message i, by MSI-X, MSI or the line, as the driver has set it up.
func (f *Function) Interrupt(i int) {
	f.mu.Lock()
	msix, control := f.msix, byte(0)
	if msix != 0 {
		control = f.Config[msix+3]
	}
	addr, data, msi := f.msi()
	line := int(f.Config[0x3c])
	masked := f.Config[5]&4 != 0
	f.mu.Unlock()
	switch {
	case f.gone.Load():
	case control&0xc0 == 0x80:
		if addr, data, ok := f.table.message(i); ok {
			f.machine.Send(addr, data)
		}
	case control&0x80 != 0: // all are masked
	case msi:
		f.machine.Send(addr, data)
	case !masked:
		f.machine.Raise(line)
	}
}

// msi reads the MSI capability. f.mu is held.
func (f *Function) msi() (addr uint64, data uint32, on bool) {
	for at := f.Config[0x34]; at != 0; at = f.Config[at+1] {
		if f.Config[at] == 5 {
			c := f.Config[at:]
			return binary.LittleEndian.Uint64(c[4:]), uint32(binary.LittleEndian.Uint16(c[12:])), c[2]&1 != 0
		}
	}
	return 0, 0, false
}

// vectors is a table of MSI-X.
type vectors struct {
	mu      sync.Mutex
	entries [][16]byte
}

func (t *vectors) Load(off uint32, width int) (v uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range uint32(width) {
		v |= uint64(t.entries[(off+i)/16][(off+i)%16]) << (8 * i)
	}
	return v
}

func (t *vectors) Store(off uint32, width int, v uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range uint32(width) {
		t.entries[(off+i)/16][(off+i)%16] = byte(v >> (8 * i))
	}
}

func (t *vectors) message(i int) (addr uint64, data uint32, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[i][:]
	return binary.LittleEndian.Uint64(e), binary.LittleEndian.Uint32(e[8:]), e[12]&1 == 0
}
