package iommu

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
)

// Registers of an AMD-Vi unit.
const (
	amdDevices    = 0x00    // Linux: MMIO_DEV_TABLE_OFFSET
	amdCommands   = 0x08    // Linux: MMIO_CMD_BUF_OFFSET
	amdEvents     = 0x10    // Linux: MMIO_EVT_BUF_OFFSET
	amdControl    = 0x18    // Linux: MMIO_CONTROL_OFFSET
	amdExcluded   = 0x20    // memory that is not translated, and its end; Linux: MMIO_EXCL_BASE_OFFSET
	amdFeatures   = 0x30    // Linux: MMIO_EXT_FEATURES
	amdEventRoute = 0x170   // Linux: MMIO_INTCAPXT_EVT_OFFSET
	amdHead       = 0x2000  // of the commands; the tail follows; Linux: MMIO_CMD_HEAD_OFFSET
	amdTail       = 0x2008  // Linux: MMIO_CMD_TAIL_OFFSET
	amdEventHead  = 0x2010  // Linux: MMIO_EVT_HEAD_OFFSET
	amdEventTail  = 0x2018  // Linux: MMIO_EVT_TAIL_OFFSET
	amdStatus     = 0x2020  // Linux: MMIO_STATUS_OFFSET
	amdBytes      = 0x4000  // Linux: none
	amdBufferSize = 8 << 56 // 256 entries, which fill a page; Linux: none

	// Bits of the control register.
	amdOn         = 1 << 0                // Linux: BIT(CONTROL_IOMMU_EN)
	amdLog        = 1 << 2                // Linux: BIT(CONTROL_EVT_LOG_EN)
	amdLogMessage = 1 << 3                // Linux: BIT(CONTROL_EVT_INT_EN)
	amdCoherent   = 1 << 10               // Linux: BIT(CONTROL_COHERENT_EN)
	amdRun        = 1 << 12               // Linux: BIT(CONTROL_CMDBUF_EN)
	amdX2APIC     = 1<<17 | 1<<50 | 1<<51 // entries of 128 bits, APIC IDs of 32, and amdEventRoute; Linux: BIT(CONTROL_GA_EN) | BIT(CONTROL_XT_EN) | BIT(CONTROL_INTCAPXT_EN)

	amdHasX2APIC = 1<<2 | 1<<7 // of the features; Linux: FEATURE_X2APIC | FEATURE_GA

	// Bits of the status register.
	amdOverflow = 1 << 0 // Linux: MMIO_STATUS_EVT_OVERFLOW_MASK
	amdLogged   = 1 << 1 // Linux: MMIO_STATUS_EVT_INT_MASK
	amdLogRuns  = 1 << 3 // Linux: MMIO_STATUS_EVT_RUN_MASK
	amdRuns     = 1 << 4 // it takes commands; Linux: none
)

// Bits of an entry of the device table: four words.
const (
	amdValid      = 1<<0 | 1<<1   // the entry, and its translation; Linux: DTE_FLAG_V | DTE_FLAG_TV
	amdLevels     = 9             // Linux: DEV_ENTRY_MODE_SHIFT
	amdRights     = 3 << 61       // Linux: DTE_FLAG_IR | DTE_FLAG_IW
	amdInterrupts = 1 << 0        // of the third word: interrupts are looked at; Linux: DTE_IRQ_REMAP_ENABLE
	amdRemapped   = 2 << 60       // Linux: DTE_IRQ_REMAP_INTCTL
	amdPassed     = 3<<62 | 7<<56 // messages that need no entry; Linux: none
	amdManagement = 3 << 40       // of the second word: such as go to the system's management; Linux: none
)

// Commands.
const (
	amdWait         = 1<<60 | 1                             // and write a word then; Linux: CMD_COMPL_WAIT << 60 | CMD_COMPL_WAIT_STORE_MASK
	amdForgetDevice = 2 << 60                               // Linux: CMD_INV_DEV_ENTRY << 60
	amdForgetPages  = 3 << 60                               // Linux: CMD_INV_IOMMU_PAGES << 60
	amdForgetTable  = 5 << 60                               // Linux: CMD_INV_IRT << 60
	amdDomain       = 32                                    // Linux: none
	amdMany         = 1 << 0                                // of the second word: more than one page; Linux: CMD_INV_IOMMU_PAGES_SIZE_MASK
	amdTables       = 1 << 1                                // and what leads to them; Linux: CMD_INV_IOMMU_PAGES_PDE_MASK
	amdAllPages     = 0x7fffffffff000 | amdMany | amdTables // Linux: none
)

// amdFormat describes AMD's host page tables. All device accesses are coherent.
var amdFormat = format{
	read: 1 << 61, write: 1 << 62, present: 1 | 1<<60,
	table: [6]uint64{1: amdRights | 1<<9 | 1, 2: amdRights | 2<<9 | 1, 3: amdRights | 3<<9 | 1, 4: amdRights | 4<<9 | 1, 5: amdRights | 5<<9 | 1},
}

// amd is an AMD-Vi unit at work.
type amd struct {
	*unit
	remembers bool // what is absent too
	x2APIC    bool // the unit works in that mode

	mu      sync.Mutex // over the commands
	devices entries    // the device table
	at      uint64
	queue   *queue

	tables map[*Domain]*senders // nil: interrupts are not remapped
	spared []uint16             // requesters whose interrupts never are

	log   dma.Block // of events
	seen  uint64    // offset of the next one
	route uint64    // their interrupt, for amdEventRoute
}

// amdDeviceTable has an entry for each number that a requester can have.
const amdDeviceTable = 1 << 16 * 32 // Linux: none

func newAMD(u *unit, c Config) (*amd, error) {
	a := &amd{unit: u, x2APIC: c.X2APIC && u.regs.Load64(amdFeatures)&amdHasX2APIC == amdHasX2APIC}
	own := c.Machine.Config(pci.AddressOf(u.Segment, u.Function))
	const remembersAbsent = 1 << 26 // Linux: BIT(IOMMU_CAP_NPCACHE)
	a.remembers = u.Capability == 0 || own.Load32(uint32(u.Capability))&remembersAbsent != 0
	var err error
	if a.devices, a.at, err = u.table(amdDeviceTable); err != nil {
		return nil, err
	}
	// Whoever has no domain reaches nothing.
	for i := 0; i < len(a.devices); i += 4 {
		a.devices[i].Store(amdValid)
	}
	a.settle()
	if a.remaps() {
		a.spare()
		a.tables = map[*Domain]*senders{}
	}
	if a.queue, err = newQueue(u.regs, u.mem); err != nil {
		return nil, err
	}
	a.queue.tailAt = amdTail
	a.queue.wait = func(serial uint32, at uint64) (uint64, uint64) { return amdWait | at, uint64(serial) }
	a.queue.failed = func() error { return nil } // it tells in the log of events
	a.log, err = u.mem.Alloc(pageBytes, 0)
	return a, err
}

// settle enters what the firmware wants for some requesters beside their memory.
func (a *amd) settle() {
	for _, s := range a.Scopes {
		if s.Setting == 0 {
			continue
		}
		for r := int(s.From); r <= int(s.To); r++ {
			a.devices[4*r+1].Store(uint64(s.Setting) >> 4 & 3 << 40)
			a.devices[4*r+2].Store(uint64(s.Setting)&7<<56 | uint64(s.Setting)>>6<<62)
		}
	}
}

// link gives the bits of the control register that the firmware's flags ask for.
func (a *amd) link() (bits uint64) {
	for i, to := range []int{1, 8, 9, 11} { // tunnel, order of posted writes and of answers, isochronous
		bits |= uint64(a.Flags) >> i & 1 << to
	}
	return bits
}

// leave implements engine. Commands and events end before the unit does.
func (a *amd) leave() error {
	if control := a.regs.Load64(amdControl); control&(amdOn|amdLog|amdRun) != 0 {
		a.regs.Store64(amdControl, control&^(amdLog|amdRun))
		if err := await(func() (bool, error) { return a.regs.Load64(amdStatus)&(amdLogRuns|amdRuns) == 0, nil }); err != nil {
			return err
		}
	}
	a.regs.Store64(amdControl, 0)
	return nil
}

// amdTableLevels reach 48 bits, which every unit knows.
const amdTableLevels = 4 // Linux: none

func (a *amd) newTables(uint64) (*tables, int, error) {
	t, err := newTables(a.mem, &amdFormat, amdTableLevels, nil)
	return t, 12 + 9*amdTableLevels, err
}

func (a *amd) nextDomain() (uint16, error) { return a.number(1 << 16) }

func (a *amd) attach(requester uint16, d *Domain) error {
	e := a.devices[4*int(requester):][:4]
	if a.tables != nil && !a.isSpared(requester) {
		s, err := a.sendersOf(d)
		if err != nil {
			return err
		}
		e[2].Store(e[2].Load()&amdPassed | s.at | amdRemapped | senderLength | amdInterrupts)
	}
	a.translate(e, d)
	return nil
}

// translate has an entry of the device table lead to a domain.
func (a *amd) translate(e entries, d *Domain) {
	e[1].Store(e[1].Load()&amdManagement | uint64(d.number))
	e[0].Store(d.tables.root.addr | uint64(d.tables.levels)<<amdLevels | amdRights | amdValid)
}

// move implements engine. The requester keeps its table of interrupts.
func (a *amd) move(requester uint16, from, to *Domain) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	e := a.devices[4*int(requester):][:4]
	e[0].Store(amdValid)
	a.queue.put(amdForgetDevice|uint64(requester), 0)
	a.queue.put(amdForgetPages|uint64(from.number)<<amdDomain, amdAllPages)
	if err := a.queue.finish(); err != nil {
		return err
	}
	a.translate(e, to)
	a.queue.put(amdForgetDevice|uint64(requester), 0)
	a.queue.put(amdForgetPages|uint64(to.number)<<amdDomain, amdAllPages)
	return a.queue.finish()
}

// guestPages implements engine.
func (a *amd) guestPages() (large bool, bits uint64) { return true, 0 }

// start lets the unit translate. If it was on, it is off for a few stores to registers.
func (a *amd) start() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.leave(); err != nil {
		return err
	}
	a.regs.Store64(amdExcluded, 0)
	a.regs.Store64(amdExcluded+8, 0)
	a.regs.Store64(amdDevices, a.at|(amdDeviceTable/pageBytes-1))
	a.regs.Store64(amdCommands, a.queue.block.Addr|amdBufferSize)
	a.regs.Store64(amdEvents, a.log.Addr|amdBufferSize)
	for _, r := range []uint32{amdHead, amdTail, amdEventHead, amdEventTail} {
		a.regs.Store64(r, 0)
	}
	mode := amdCoherent | a.link()
	if a.x2APIC {
		mode |= amdX2APIC
		a.regs.Store64(amdEventRoute, a.route)
		a.regs.Store64(amdControl, mode) // the mode must not change while the unit is on
	}
	a.regs.Store64(amdControl, mode|amdOn|amdLog|amdLogMessage|amdRun)
	return a.forgetAll()
}

// forgetAll forgets what the unit remembers of whoever ran before, also of devices that
// nobody has found. Entries of the device table come first: they lead to all else.
func (a *amd) forgetAll() error {
	each := func(n int, command, second uint64, at int) error {
		for i := range n {
			a.queue.put(command|uint64(i)<<at, second)
			if i%(queueLength/2) == 0 || i == n-1 {
				if err := a.queue.finish(); err != nil {
					return err
				}
			}
		}
		return nil
	}
	if err := each(1<<16, amdForgetDevice, 0, 0); err != nil {
		return err
	}
	if err := each(a.domains+1, amdForgetPages, amdAllPages, amdDomain); err != nil {
		return err
	}
	return each(1<<16, amdForgetTable, 0, 0)
}

// forget implements hardware.
func (a *amd) forget(domain uint16, list []Span) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(list) > mostParts {
		a.queue.put(amdForgetPages|uint64(domain)<<amdDomain, amdAllPages)
		list = nil
	}
	for _, s := range list {
		pages := s.From | amdTables
		if n := s.To - s.From; n > pageBytes {
			pages |= n/2 - pageBytes | amdMany // the lowest bit that is clear says how many
		}
		a.queue.put(amdForgetPages|uint64(domain)<<amdDomain, pages)
	}
	if err := a.queue.finish(); err != nil {
		a.broken(err)
	}
}

// added implements hardware.
func (a *amd) added(domain uint16, s Span) {
	if a.remembers {
		a.forget(domain, s.split(nil))
	}
}

// listen implements engine: events come by the message of the unit's own function.
func (a *amd) listen(c Config) (pci.Interrupt, error) {
	for _, d := range c.Devices {
		if d.Segment != a.Segment || d.Requester() != a.Function {
			continue
		}
		d.Enable()
		irqs, err := d.Interrupts(1)
		if err != nil {
			return nil, err
		}
		if m, ok := irqs[0].(pci.Message); ok {
			addr, data := m.Message()
			a.route = addr>>12&0xff<<8 | uint64(data&0xff)<<32
		}
		return irqs[0], nil
	}
	return nil, errors.New("its own function is on no bus")
}

// Events: two words each.
const (
	eventBytes     = 16      // Linux: EVTLOG_ENTRY_SIZE
	eventPageFault = 2       // Linux: EVENT_TYPE_IO_FAULT
	eventWrites    = 1 << 53 // Linux: EVENT_FLAG_RW << 48
	eventInterrupt = 1 << 51 // Linux: EVENT_FLAG_I << 48
)

// faults implements engine.
func (a *amd) faults() (list []fault) {
	a.regs.Store64(amdStatus, amdLogged) // what comes from now on interrupts again
	words := dma.View[atomic.Uint64](a.log.Bytes)
	for tail := a.regs.Load64(amdEventTail) & (pageBytes - 1); a.seen != tail && len(list) < pageBytes/eventBytes; a.seen = (a.seen + eventBytes) % pageBytes {
		first, addr := takeEvent(words[a.seen/8:][:2])
		list = append(list, fault{
			requester: uint16(first), reason: uint8(first >> 60), read: first&eventWrites == 0, addr: addr &^ (pageBytes - 1),
			interrupt: first&eventInterrupt != 0, other: first>>60 != eventPageFault,
		})
	}
	a.regs.Store64(amdEventHead, a.seen)
	if a.regs.Load64(amdStatus)&amdOverflow != 0 {
		a.restartLog()
	}
	return list
}

// takeEvent reads an event, and leaves its place empty. The unit may say that there is one
// before it can be read.
func takeEvent(e entries) (first, addr uint64) {
	for end := time.Now().Add(time.Millisecond); e[0].Load()>>60 == 0 && time.Now().Before(end); {
	}
	return e[0].Swap(0), e[1].Load()
}

// restartLog begins anew after there was no room for events.
func (a *amd) restartLog() {
	control := a.regs.Load64(amdControl)
	a.regs.Store64(amdControl, control&^amdLog)
	for end := time.Now().Add(unitTime); a.regs.Load64(amdStatus)&amdLogRuns != 0 && time.Now().Before(end); {
	}
	a.regs.Store64(amdStatus, amdOverflow)
	a.regs.Store64(amdEvents, a.log.Addr|amdBufferSize)
	a.regs.Store64(amdEventHead, 0)
	a.regs.Store64(amdEventTail, 0)
	a.seen = 0
	a.regs.Store64(amdControl, control)
}
