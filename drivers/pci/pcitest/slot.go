package pcitest

import (
	"encoding/binary"
	"sync"
	"time"

	"ringo/drivers/pci"
)

// SlotKind says what a hot-plug slot has. The zero value is a root port's slot with a power controller, a button, both
// indicators, presence detect and a memory window of 2 MiB.
type SlotKind struct {
	Number       int
	Downstream   bool // the port belongs to a switch
	NoPower      bool
	NoPresence   bool // Presence Detect State is wired to 0
	NoLinkReport bool
	NoCompletion bool // it claims to complete commands, and never does
	NoWindow     bool
	DPC          bool // the firmware has enabled it
	Payload      byte // the port's Max_Payload_Size, as encoded
	// Training is how long its link takes to come up; 0 is 20 ms. For Retry after that, a card asks for retries.
	Training, Retry time.Duration
}

// Slot is a port with a hot-plug slot, by sections 6.6, 6.7 and 7.5.3 of the PCI Express Base Specification 5.0. It
// panics at what those forbid. Its card forgets its configuration whenever the link goes down.
type Slot struct {
	Port *Function

	kind     SlotKind
	m        *Machine
	behind   pci.Address
	aer, dpc uint32

	mu          sync.Mutex
	card        *Function
	linked      bool
	training    *time.Timer
	busy        bool // with a command
	powered     bool
	offSince    time.Time
	fatal       int
	powerCycles int
}

// Offsets in the PCI Express capability, and the bits of Slot Status.
const (
	linkStatus, slotControl, slotStatus = 0x12, 0x18, 0x1a

	buttonPressed, powerFault, presenceChanged, commandCompleted, present, linkChanged = 0x01, 0x02, 0x08, 0x10, 0x40, 0x100
)

// AddBridge plugs a bridge with a type of port, and a memory window of size bytes.
func (m *Machine) AddBridge(a pci.Address, kind byte, behind uint8, window, size uint32) *Function {
	f := NewFunction(0x8086, 0x2030, 0x060400)
	f.Config[0x0e], f.Config[0x19], f.Config[0x1a] = 1, behind, behind
	f.AddExpress(kind, false)
	binary.LittleEndian.PutUint32(f.Config[0x20:], 0xfff0)
	if size != 0 {
		binary.LittleEndian.PutUint32(f.Config[0x20:], window>>16|(window+size-1<<20))
	}
	f.SetWritable(0x20, 0xf0, 0xff, 0xf0, 0xff)
	f.SetWritable(0x3e, 0x40)
	m.Plug(a, f)
	return f
}

// AddSlot plugs a port with an empty slot. Its window begins at 2 GiB plus 16 MiB times the number of its bus.
func (m *Machine) AddSlot(a pci.Address, bus uint8, k SlotKind) *Slot {
	const rootPort, downstreamPort = 4, 6
	kind, size := byte(rootPort), uint32(2<<20)
	if k.Downstream {
		kind = downstreamPort
	}
	if k.NoWindow {
		size = 0
	}
	f := m.AddBridge(a, kind, bus, 1<<31+uint32(bus)<<24, size)
	s := &Slot{Port: f, kind: k, m: m, behind: pci.Address{Bus: bus}, powered: k.NoPower}
	c := f.Config[f.express:]
	c[3] |= 1 // Slot Implemented
	c[8] |= k.Payload << 5
	capabilities, control := uint32(k.Number)<<19|0x59, uint16(0x3c0)
	if !k.NoPower {
		capabilities, control = capabilities|2, control|0x400
	}
	if !k.NoLinkReport {
		binary.LittleEndian.PutUint32(c[0x0c:], 1<<20)
	}
	binary.LittleEndian.PutUint32(c[0x14:], capabilities)
	binary.LittleEndian.PutUint16(c[slotControl:], control)
	f.SetWritable(f.express+slotControl, 0xff, 0x17)
	s.aer = f.AddExtended(0x01, make([]byte, 8)...)
	if k.DPC {
		s.dpc = f.AddExtended(0x1d)
		f.Config[s.dpc+6] = 1
	}
	f.written = s.written
	m.mu.Lock()
	defer m.mu.Unlock()
	m.slots = append(m.slots, s)
	return s
}

// word changes a register of the port, and returns its new value.
func (s *Slot) word(at uint32, set, clear uint16) uint16 {
	f := s.Port
	f.mu.Lock()
	defer f.mu.Unlock()
	v := binary.LittleEndian.Uint16(f.Config[at:])&^clear | set
	binary.LittleEndian.PutUint16(f.Config[at:], v)
	return v
}

func (s *Slot) status(set, clear uint16) { s.word(s.Port.express+slotStatus, set, clear) }

func (s *Slot) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// written follows each write to the port's configuration space.
func (s *Slot) written(off uint32, v uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case off == s.Port.express+slotStatus:
		s.status(0, uint16(v)&0x11f)
	case off == s.Port.express+slotControl:
		s.command(uint16(v))
	case s.dpc != 0 && off == s.dpc+8:
		s.word(off, 0, uint16(v)&1)
	}
	s.updateLink()
}

func (s *Slot) command(control uint16) {
	if s.busy {
		panic("Slot Control is written before the last command has completed")
	}
	if !s.kind.NoCompletion {
		s.busy = true
		time.AfterFunc(10*time.Millisecond, func() {
			s.locked(func() {
				s.busy = false
				s.status(commandCompleted, 0)
			})
		})
	}
	switch on := s.kind.NoPower || control&0x400 == 0; {
	case on && !s.powered && time.Since(s.offSince) < time.Second:
		panic("a slot gets power again within a second")
	case !on && s.powered:
		s.powered, s.offSince = false, time.Now()
		s.powerCycles++
	default:
		s.powered = on
	}
}

// updateLink begins to train the link, or takes it down.
func (s *Slot) updateLink() {
	contained := s.dpc != 0 && s.word(s.dpc+8, 0, 0)&1 != 0
	inReset := s.word(0x3e, 0, 0)&0x40 != 0
	if s.card == nil || !s.powered || contained || inReset {
		s.dropLink()
		return
	}
	if s.linked || s.training != nil {
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(max(s.kind.Training, 20*time.Millisecond), func() {
		s.locked(func() {
			if s.training == timer {
				s.raiseLink(100*time.Millisecond, s.kind.Retry)
			}
		})
	})
	s.training = timer
}

func (s *Slot) raiseLink(quiet, retry time.Duration) {
	f := s.card
	f.mu.Lock()
	f.forget()
	f.ready, f.retryUntil = time.Now().Add(quiet), time.Now().Add(retry)
	f.mu.Unlock()
	f.gone.Store(false)
	s.m.Plug(s.behind, f)
	s.linked, s.training = true, nil
	if !s.kind.NoLinkReport {
		s.word(s.Port.express+linkStatus, 1<<13, 0)
		s.status(linkChanged, 0)
	}
}

func (s *Slot) dropLink() {
	if s.training != nil {
		s.training.Stop()
		s.training = nil
	}
	if !s.linked {
		return
	}
	s.linked = false
	s.m.Unplug(s.behind)
	if !s.kind.NoLinkReport {
		s.word(s.Port.express+linkStatus, 0, 1<<13)
		s.status(linkChanged, 0)
	}
}

// surprise takes the link down with a Surprise Down error.
func (s *Slot) surprise() {
	const surpriseDown = 1 << 5
	switch {
	case !s.linked || s.word(s.aer+8, 0, 0)&surpriseDown != 0:
	case s.dpc != 0:
		s.word(s.dpc+8, 1, 0)
	default:
		s.fatal++
	}
	s.dropLink()
}

// Insert pushes a card in.
func (s *Slot) Insert(f *Function) {
	s.locked(func() {
		s.card = f
		if !s.kind.NoPresence {
			s.status(present|presenceChanged, 0)
		}
		s.updateLink()
	})
}

// Boot puts a card in as the firmware leaves it: with power, with addresses, and with the events of its start.
func (s *Slot) Boot(f *Function) {
	s.word(s.Port.express+slotControl, 0, 0x600)
	s.locked(func() { s.powered = true })
	s.Insert(f)
	s.locked(func() { s.raiseLink(0, 0) })
	at := uint32(s.word(0x20, 0, 0)) << 16
	for i, b := range f.bars {
		if b.model != nil {
			f.Config[0x12+4*i], f.Config[0x13+4*i] = byte(at>>16), byte(at>>24)
			at += 1 << 16
		}
	}
}

// Pull takes the card out.
func (s *Slot) Pull() {
	s.locked(func() {
		s.surprise()
		s.card = nil
		if !s.kind.NoPresence {
			s.status(presenceChanged, present)
		}
	})
}

// Flap interrupts the link for a moment.
func (s *Slot) Flap() {
	s.locked(func() {
		s.surprise()
		s.updateLink()
	})
}

// Press presses the attention button.
func (s *Slot) Press() { s.status(buttonPressed, 0) }

// FailPower has the power controller detect a fault.
func (s *Slot) FailPower() { s.status(powerFault, 0) }

// SlotView is what an operator sees of a slot. An indicator is "on", "blinks" or "off".
type SlotView struct {
	Powered          bool
	Power, Attention string
}

// View returns the slot's power and indicators.
func (s *Slot) View() (v SlotView) {
	lights := [...]string{"reserved", "on", "blinks", "off"}
	control := s.word(s.Port.express+slotControl, 0, 0)
	s.locked(func() { v = SlotView{s.powered, lights[control>>8&3], lights[control>>6&3]} })
	return v
}

// FatalErrors counts the errors that the port has reported to the firmware.
func (s *Slot) FatalErrors() (n int) {
	s.locked(func() { n = s.fatal })
	return n
}

// PowerCycles counts how often the slot was switched off.
func (s *Slot) PowerCycles() (n int) {
	s.locked(func() { n = s.powerCycles })
	return n
}

// PassesDMA reports whether the port lets its card reach memory.
func (s *Slot) PassesDMA() bool { return s.word(4, 0, 0)&4 != 0 }

func (s *Slot) routes(addr uint64) bool {
	base, limit := uint64(s.word(0x20, 0, 0))<<16, uint64(s.word(0x22, 0, 0))<<16|0xfffff
	return base <= addr && addr <= limit
}

// slotWindow is an address behind a slot. It leads to whichever card decodes it at the time of an access.
type slotWindow struct {
	s    *Slot
	addr uint64
}

func (w slotWindow) target() Model {
	var f *Function
	w.s.locked(func() {
		if w.s.linked {
			f = w.s.card
		}
	})
	const memoryEnable = 2
	if f == nil || w.s.word(4, 0, 0)&memoryEnable == 0 || (config{w.s.m, w.s.behind}).Load(4, 2)&memoryEnable == 0 {
		return nil
	}
	for i, b := range f.bars {
		if b.model != nil && !b.ports && f.address(i) == w.addr {
			return b.model
		}
	}
	return nil
}

func (w slotWindow) Load(off uint32, width int) uint64 {
	if m := w.target(); m != nil {
		return m.Load(off, width)
	}
	return ^uint64(0)
}

func (w slotWindow) Store(off uint32, width int, v uint64) {
	if m := w.target(); m != nil {
		m.Store(off, width, v)
	}
}
