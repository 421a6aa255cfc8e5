package iommu

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/nucleus"
)

// model is a VT-d unit. It remembers all that it may remember, until it is told to
// forget, and with it what has changed since.
type model struct {
	t *testing.T
	m *pcitest.Machine

	mu      sync.Mutex
	regs    [registersBytes]byte
	root    uint64
	mute    bool                      // it does nothing any more
	slow    bool                      // it has commands left until somebody waits for that
	asked   int                       // how often a register was read
	during  func()                    // after each store to a register
	written map[*atomic.Uint64]uint64 // not coherent: what has left the caches

	contexts map[uint16][2]uint64
	pages    map[translation]uint64 // entries of the last level; 0: absent
	forgot   int                    // commands to forget pages

	table      uint64 // of interrupts
	interrupts map[uint16][2]uint64
}

type translation struct {
	domain uint16
	page   uint64
}

// Capabilities of the model: 39 and 48 bits, one record for faults at 220H, registers for
// invalidation at F0H, single pages.
const (
	modelCap      = 2 | 6<<8 | 47<<16 | 0x22<<24 | 1<<39 | 18<<48 | 3<<54
	modelExtended = 1 | 2 | 8 | 16 | 0xf<<8
)

func newModel(t *testing.T, m *pcitest.Machine, capability, extended uint64) *model {
	u := &model{t: t, m: m, contexts: map[uint16][2]uint64{}, pages: map[translation]uint64{}, written: map[*atomic.Uint64]uint64{}, interrupts: map[uint16][2]uint64{}}
	u.set(regCap, capability)
	u.set(regExtended, extended)
	return u
}

func (u *model) get(at uint32) uint64    { return binary.LittleEndian.Uint64(u.regs[at:]) }
func (u *model) set(at uint32, v uint64) { binary.LittleEndian.PutUint64(u.regs[at:], v) }
func (u *model) get32(at uint32) uint32  { return binary.LittleEndian.Uint32(u.regs[at:]) }
func (u *model) caps() capabilities      { return capabilities{u.get(regCap), u.get(regExtended)} }

// Load implements pcitest.Model.
func (u *model) Load(off uint32, width int) (v uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.asked++
	if off == regQueueHead && u.slow {
		u.slow = false
		u.set(regQueueHead, u.get(regQueueTail))
	}
	for i := range width {
		v |= uint64(u.regs[int(off)+i]) << (8 * i)
	}
	return v
}

// Store implements pcitest.Model.
func (u *model) Store(off uint32, width int, v uint64) {
	u.store(off, width, v)
	if u.during != nil {
		u.during()
	}
}

func (u *model) store(off uint32, width int, v uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.mute {
		if off == u.caps().invalidate()+8 {
			u.set(off, v) // under way for good
		}
		return
	}
	if off == regFaults {
		u.regs[off] &^= byte(v) // written ones clear
		return
	}
	if off == u.caps().faultsAt()+12 {
		u.regs[off+3] &^= byte(v >> 24) // written ones clear
		return
	}
	for i := range width {
		u.regs[int(off)+i] = byte(v >> (8 * i))
	}
	switch off {
	case regCommand:
		u.command(uint32(v))
	case regQueueTail:
		u.serve()
	case regContext:
		clear(u.contexts)
		u.set(regContext, v&^(1<<63))
	case u.caps().invalidate() + 8:
		u.forget(uint16(v>>32), v>>60&3, u.get(off-8))
		u.set(off, v&^(1<<63))
	}
}

func (u *model) command(v uint32) {
	before := u.get32(regStatus)
	if v&cmdRoot != 0 {
		u.root = u.get(regRoot)
	}
	if v&cmdRemapTable != 0 {
		u.table = u.get(regRemapping)
	}
	if v&cmdTranslate != 0 && before&cmdTranslate == 0 {
		if u.root == 0 {
			u.t.Error("translation is on without a root table")
		}
	}
	if v&cmdQueue != 0 && before&cmdQueue == 0 {
		u.set(regQueueHead, 0)
	}
	if v&cmdQueue == 0 && before&cmdQueue != 0 && u.slow {
		u.t.Error("the queue ends with commands in it")
	}
	binary.LittleEndian.PutUint32(u.regs[regStatus:], v&^cmdWriteBuf)
}

// serve does what is in the queue.
func (u *model) serve() {
	if u.get32(regStatus)&cmdQueue == 0 || u.get32(regFaults)&queueFaults != 0 {
		return
	}
	at := u.get(regQueueHead)
	for ; at != u.get(regQueueTail); at = (at + 16) % pageBytes {
		d := dma.View[uint64](u.m.Mem.At(u.get(regQueue)&^0xfff+at, 16))
		switch d[0] & 15 {
		case forgetContexts:
			clear(u.contexts)
		case forgetPages:
			u.forget(uint16(d[0]>>16), d[0]>>4&3, d[1])
		case forgetEntries:
			if d[0]&forgetOne == 0 {
				clear(u.interrupts)
			}
			delete(u.interrupts, uint16(d[0]>>forgetEntry))
		case waitFor:
			dma.View[atomic.Uint32](u.m.Mem.At(d[1], 4))[0].Store(uint32(d[0] >> 32))
		default:
			u.t.Errorf("descriptor %#x", d[0])
		}
	}
	u.set(regQueueHead, at)
}

// forget drops all pages, all of a domain's pages, or a range of a domain's pages.
func (u *model) forget(domain uint16, part, pages uint64) {
	u.forgot++
	first, n := pages>>12, uint64(1)<<(pages&0x3f)
	if part == 3 && first&(n-1) != 0 {
		u.t.Errorf("%d pages are to be forgotten at page %#x", n, first)
	}
	for k := range u.pages {
		if part == 1 || k.domain == domain && (part == 2 || k.page >= first && k.page < first+n) {
			delete(u.pages, k)
		}
	}
}

// word reads memory as the unit does.
func (u *model) word(at uint64) uint64 {
	p := &dma.View[atomic.Uint64](u.m.Mem.At(at, 8))[0]
	if u.caps().coherent() {
		return p.Load()
	}
	v, known := u.written[p]
	if !known {
		u.t.Errorf("the unit reads %#x, which was never written back: RAM may hold anything there", at)
	}
	return v
}

// clean is for units that are not coherent.
func (u *model) clean(e entries) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range e {
		u.written[&e[i]] = e[i].Load()
	}
}

// access is one of a device, within a page. It gives the memory, or nil if it is stopped.
func (u *model) access(requester uint16, addr uint64, n int, write bool) []byte {
	u.mu.Lock()
	reason, e := uint64(0), uint64(0)
	if u.get32(regStatus)&cmdTranslate == 0 {
		e = addr | 3
	} else {
		reason, e = u.translate(requester, addr)
		if reason == 0 && (e&1 == 0 || write && e&2 == 0) {
			reason = 6
			if write {
				reason = 5
			}
		}
	}
	if reason == 0 {
		u.mu.Unlock()
		return u.m.Mem.At(e&entryAddress|addr&0xfff, n)
	}
	at := u.caps().faultsAt()
	news := u.regs[at+15]&0x80 == 0
	if news {
		u.set(at, addr&^0xfff)
		word := uint64(requester) | reason<<32 | 1<<63
		if !write {
			word |= recordRead
		}
		u.set(at+8, word)
	}
	to, data, masked := uint64(u.get32(regFaultEvent+8)), u.get32(regFaultEvent+4), u.get32(regFaultEvent) != 0
	u.mu.Unlock()
	if news && !masked {
		u.m.Send(to, data)
	}
	return nil
}

func (u *model) translate(requester uint16, addr uint64) (reason, e uint64) {
	c, known := u.contexts[requester]
	if !known {
		r := u.word(u.root&^0xfff + uint64(requester>>8)*16)
		if r&1 == 0 {
			return 1, 0
		}
		at := r&^0xfff + uint64(requester&0xff)*16
		if c = [2]uint64{u.word(at), u.word(at + 8)}; c[0]&1 == 0 {
			return 2, 0
		}
		u.contexts[requester] = c
	}
	levels := c[1]&7 + 2
	key := translation{uint16(c[1] >> 8), addr >> 12}
	if addr>>(12+9*levels) != 0 {
		return 4, 0
	}
	if e, known := u.pages[key]; known {
		return 0, e
	}
	e = c[0]&^0xfff | 3
	for l := levels; l > 0 && e&3 != 0; l-- {
		if e = u.word(e&entryAddress + addr>>(9*l)&0xff8); l == 2 && e&(1<<7) != 0 {
			require.NotZero(u.t, u.get(regCap)>>34&1, "a page of 2 MiB")
			e |= addr & 0x1ff000
			break
		}
	}
	if e&3 != 0 || u.caps().caching() {
		u.pages[key] = e
	}
	return 0, e
}

// stand is a machine with the model and some devices behind it.
type stand struct {
	system *System
	*model
	found   Found
	devices []*pci.Device
	// functions holds the PCI functions of the devices on the first bus.
	functions []*pcitest.Function
	config    Config
	log       chan string
	// access is one of a device, by the IOMMU that the machine has.
	access func(requester uint16, addr uint64, n int, write bool) []byte
}

func newStand(t *testing.T, capability, extended uint64, structures ...byte) *stand {
	return newStandOf(t, capability, extended, append(everything(1<<36), structures...))
}

// newStandOf has two devices on the first bus, and two behind an old bridge.
func newStandOf(t *testing.T, capability, extended uint64, structures []byte) *stand {
	m := pcitest.New()
	t.Cleanup(m.Close)
	s := &stand{model: newModel(t, m, capability, extended), log: make(chan string, 100)}
	s.access = s.model.access
	own := pcitest.NewFunction(0x8086, 1, 0x088000)
	own.SetBAR(0, registersBytes, false, s.model)
	m.Plug(pci.Address{Device: 31}, own)
	bridge := pcitest.NewFunction(0x8086, 2, 0x060400)
	bridge.Config[0xe], bridge.Config[0x19] = 1, 2
	m.Plug(pci.Address{Device: 1}, bridge)
	for _, a := range []pci.Address{{Device: 3}, {Device: 4}, {Bus: 2, Device: 5}, {Bus: 2, Device: 6}} {
		f := pcitest.NewFunction(0x1af4, 0x1000+uint16(a.Device), 0x010000)
		m.Plug(a, f)
		s.functions = append(s.functions, f)
	}
	var err error
	s.found, err = Find(m, dmarOf(structures), nil)
	require.NoError(t, err)
	for _, d := range pci.Scan(m) {
		if d.Vendor == 0x1af4 {
			s.devices = append(s.devices, d)
		}
	}
	require.Len(t, s.devices, 4)
	slices.SortFunc(s.devices, func(a, b *pci.Device) int { return int(a.Requester()) - int(b.Requester()) })
	s.config = Config{
		Machine: m, Devices: s.devices, RAM: []Span{{0, 0x9f000}, {1 << 20, 64 << 20}, {4 << 30, 5 << 30}},
		Log:       func(line string) { s.log <- line },
		RoutePins: func(nucleus.PinRouter) error { return nil },
	}
	if !s.caps().coherent() {
		s.config.clean = s.clean
	}
	return s
}

func (s *stand) start() *stand {
	require.NoError(s.t, s.tryStart())
	return s
}

func (s *stand) tryStart() (err error) {
	s.system, err = s.found.Start(s.config)
	return err
}

// dmarOf is the firmware's table.
func dmarOf(structures []byte) []byte {
	b := append(make([]byte, 48), structures...)
	copy(b, "DMAR")
	b[37] = 1
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)))
	var sum byte
	for _, c := range b {
		sum += c
	}
	b[9] = -sum
	return b
}

// everything is the structure of a unit that has all devices, and what else it names.
func everything(registers uint64, scopes ...byte) []byte {
	b := binary.LittleEndian.AppendUint64([]byte{0, 0, byte(16 + len(scopes)), 0, 1, 0, 0, 0}, registers)
	return append(b, scopes...)
}
