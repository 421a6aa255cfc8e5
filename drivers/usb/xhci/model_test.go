package xhci

import (
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/drivers/usb"
)

// Where the model has its registers.
const (
	atOperational = 0x20
	atRuntime     = 0x1000
	atDoorbells   = 0x2000
	atLegacy      = 0x3000
	atEnd         = 0x4000
	modelPorts    = 4
	modelSlots    = 16
)

// model is a controller with devices. It panics when the driver breaks the rules.
type model struct {
	machine  *pcitest.Machine
	function *pcitest.Function
	device   *pci.Device

	mu       sync.Mutex
	regs     map[uint32]uint32
	commands cursor
	event    int
	cycle    uint32
	slots    [modelSlots + 1]*slot
	toys     [modelPorts]*toy // what is plugged in
	hung     *trb             // a command that does not end
	hungAt   uint64
	trailing func() // sends an event that is still due

	// Faults.
	context   int  // bytes of a context
	stubborn  bool // the firmware does not let go
	running   bool // it does not stop
	lost      bool // it does not come back from a reset
	endless   bool // commands are not aborted
	far       bool // it has registers where there are none
	scratches int
}

// slot is a device with an address.
type slot struct {
	toy       *toy
	hub       bool
	endpoints [32]*modelEndpoint
}

type modelEndpoint struct {
	cursor
	halted  bool
	armed   bool
	partial int    // bytes that the current TRB has received
	context uint32 // its second word
	packets int    // their parity is the data toggle
}

// cursor is where the controller reads a ring.
type cursor struct {
	addr  uint64
	cycle uint32
}

func newModel(change func(*model)) *model {
	m := &model{machine: pcitest.New(), function: pcitest.NewFunction(0x1b36, 0xd, Class), context: 32, scratches: 33}
	change(m)
	m.function.SetBAR(0, atEnd, false, m)
	m.function.AddMSIX(4, 4)
	m.reset()
	m.regs[atLegacy] = capLegacy | legacyBIOS
	m.regs[atLegacy+4] = 0xe000e011 // SMIs are on, and some have come
	m.machine.Plug(pci.Address{Device: 3}, m.function)
	m.device = pci.Scan(m.machine)[0]
	m.device.Confine(near{m.machine.Mem})
	return m
}

// near is memory of which a controller of ASMedia reaches what is below 4 GiB, whatever it
// says.
type near struct{ *pcitest.Memory }

func (n near) Alloc(size int, limit uint64) (dma.Block, error) {
	if limit != 1<<32-1 {
		panic("the controller does not reach all of that")
	}
	return n.Memory.Alloc(size, limit)
}

func (m *model) reset() {
	legacy, control := m.regs[atLegacy], m.regs[atLegacy+4]
	csz := uint32(0)
	if m.context == 64 {
		csz = hccCSZ
	}
	m.regs = map[uint32]uint32{
		regCAPLENGTH: atOperational | 0x110<<16, regHCSPARAMS1: modelSlots | 1<<8 | modelPorts<<24,
		regHCSPARAMS2: uint32(m.scratches&0x1f)<<27 | uint32(m.scratches>>5)<<21,
		regHCCPARAMS1: 1 | csz | atLegacy/4<<16, regDBOFF: atDoorbells, regRTSOFF: atRuntime,
		atOperational + regUSBSTS: stsHCH, atOperational + regPAGESIZE: 1,
		atLegacy: legacy, atLegacy + 4: control,
	}
	if m.far {
		m.regs[regDBOFF] = atEnd - 16
		m.regs[regCAPLENGTH] = 0xff
	}
	m.slots, m.event, m.cycle = [modelSlots + 1]*slot{}, 0, trbCycle
}

func (m *model) portsc(i int) uint32 { return atOperational + regPORTSC + uint32(i)*portStride }

// connect shows what is at a port with power. A link of USB 3 may not have come up by itself.
func (m *model) connect(i int) {
	at := m.portsc(i)
	switch {
	case m.regs[at]&portPP == 0:
		return
	case m.toys[i] == nil:
		m.regs[at] = portPP | portCSC
	case m.toys[i].speed == usb.Super:
		m.regs[at] = portPP | portCAS
	default:
		m.regs[at] = portPP | portCCS | portCSC
	}
	m.send(trb{parameter: uint64(i+1) << 24, status: codeSuccess << completionShift, control: trbPortEvent})
}

func (m *model) Load(off uint32, width int) (v uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if width == 8 {
		panic("not all controllers take 64 bits at once")
	}
	return uint64(m.regs[off&^3] >> (off & 3 * 8))
}

func (m *model) Store(off uint32, width int, v64 uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if width != 4 {
		panic("registers have 32 bits")
	}
	v, old := uint32(v64), m.regs[off]
	switch {
	case off == atLegacy:
		if v&legacyOS != 0 && !m.stubborn {
			v &^= legacyBIOS
		}
		m.regs[off] = v
	case off == atLegacy+4:
		m.regs[off] = v&^legacyEvents | old&^v&legacyEvents
	case off == atOperational+regUSBCMD:
		m.command(v)
	case off == atOperational+regUSBSTS:
		m.regs[off] = old &^ (v & stsEINT)
	case off == atOperational+regCRCR:
		m.regs[off] = v | old&crcrCRR
		if v&crcrCA != 0 && m.hung != nil && !m.endless {
			m.regs[off] &^= crcrCRR
			m.complete(m.hungAt, codeAborted, 0)
			m.hung = nil
		}
	case off == atOperational+regCRCR+4:
		if low := m.regs[off-4]; low&crcrCRR == 0 {
			m.commands = cursor{uint64(v)<<32 | uint64(low&^0x3f), low & 1}
		}
	case off >= atOperational+regPORTSC && off < m.portsc(modelPorts):
		m.port(int(off-atOperational-regPORTSC)/portStride, v)
	case off >= atDoorbells && off <= atDoorbells+4*modelSlots:
		if off == atDoorbells {
			m.serve()
		} else {
			m.ring(int(off-atDoorbells)/4, int(v))
		}
	case off == atRuntime+regERDP+4:
		m.regs[off] = v
		at := uint64(v)<<32 | uint64(m.regs[off-4]&^0xf)
		if m.regs[atOperational+regUSBSTS]&stsHCH == 0 && at != m.events()+uint64(m.event)*trbSize {
			m.function.Interrupt(0)
		}
	default:
		m.regs[off] = v
	}
}

func (m *model) command(v uint32) {
	status := atOperational + uint32(regUSBSTS)
	switch {
	case v&cmdHCRST != 0:
		if m.regs[status]&stsHCH == 0 {
			panic("a reset while it runs")
		}
		m.reset()
		if m.lost {
			m.regs[status] |= stsCNR
		}
	case v&cmdRun != 0:
		if m.regs[atLegacy]&legacyBIOS != 0 {
			panic("the firmware uses the controller too")
		}
		m.regs[status] &^= stsHCH
	case !m.running:
		m.regs[status] |= stsHCH
	default:
		m.regs[status] &^= stsHCH
	}
	m.regs[atOperational+regUSBCMD] = v &^ cmdHCRST
}

// port takes a write to PORTSC.
func (m *model) port(i int, v uint32) {
	at := m.portsc(i)
	if v&^m.regs[at]&portPP != 0 {
		m.regs[at] = portPP
		if m.toys[i] != nil {
			m.connect(i)
		}
		return
	}
	now := m.regs[at]&^portPP | v&portPP
	now &^= v & portChanges
	if v&portPED != 0 {
		now &^= portPED
	}
	if v&portWPR != 0 {
		now = now&^portCAS | portCCS
	}
	if v&(portPR|portWPR) != 0 && now&portCCS != 0 {
		m.toys[i].reset = time.Now()
		if now&portPP == 0 {
			panic("a port without power is reset")
		}
		now = now&^(0xf<<portSpeed) | portPED | uint32(m.toys[i].speed)<<portSpeed
	}
	m.regs[at] = now
}

// plug changes what is at a port, counted from 1; nil is nothing.
func (m *model) plug(port int, t *toy) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.toys[port-1].pull()
	m.sweep()
	m.toys[port-1] = t
	m.connect(port - 1)
}

// short has a port draw too much current, or end that.
func (m *model) short(port int, begins bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.regs[m.portsc(port-1)] = 1 << 20
	if begins {
		m.regs[m.portsc(port-1)] |= portOCA
	}
	m.send(trb{parameter: uint64(port) << 24, status: codeSuccess << completionShift, control: trbPortEvent})
}

func (m *model) address(off uint32) uint64 { return uint64(m.regs[off+4])<<32 | uint64(m.regs[off]) }

func (m *model) words(addr uint64, n int) []atomic.Uint32 {
	return dma.View[atomic.Uint32](m.machine.Mem.At(addr, 4*n))
}

// events is where the ring of events begins.
func (m *model) events() uint64 {
	w := m.words(m.address(atRuntime+regERSTBA), 4)
	return uint64(w[1].Load())<<32 | uint64(w[0].Load())
}

// send reports an event.
func (m *model) send(t trb) {
	if m.regs[atOperational+regUSBSTS]&stsHCH != 0 {
		return
	}
	w := m.words(m.events()+uint64(m.event)*trbSize, 4)
	w[0].Store(uint32(t.parameter))
	w[1].Store(uint32(t.parameter >> 32))
	w[2].Store(t.status)
	w[3].Store(t.control | m.cycle)
	m.event++
	if m.event == pageSize/trbSize {
		m.event, m.cycle = 0, m.cycle^trbCycle
	}
	if m.regs[atRuntime+regIMAN]&imanIE == 0 || m.regs[atOperational+regUSBCMD]&cmdINTE == 0 {
		panic("interrupts are off")
	}
	m.function.Interrupt(0)
}

// take reads the next TRB of a ring.
func (m *model) take(c *cursor) (t trb, at uint64, ok bool) {
	for {
		w := m.words(c.addr, 4)
		t = trb{uint64(w[1].Load())<<32 | uint64(w[0].Load()), w[2].Load(), w[3].Load()}
		if t.control&trbCycle != c.cycle {
			return t, 0, false
		}
		if t.control&trbType != trbLink {
			at, c.addr = c.addr, c.addr+trbSize
			return t, at, true
		}
		c.addr = t.parameter
		if t.control&trbToggle != 0 {
			c.cycle ^= trbCycle
		}
	}
}
