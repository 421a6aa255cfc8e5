package iommu

import (
	"math/bits"
	"sync"

	"ringo/drivers/dma"
)

// Bits of the command register, and of the status that says that it was done.
const (
	cmdTranslate  = 1 << 31 // Linux: DMA_GCMD_TE
	cmdRoot       = 1 << 30 // Linux: DMA_GCMD_SRTP
	cmdWriteBuf   = 1 << 27 // Linux: DMA_GCMD_WBF
	cmdQueue      = 1 << 26 // Linux: DMA_GCMD_QIE
	cmdRemap      = 1 << 25 // Linux: DMA_GCMD_IRE
	cmdRemapTable = 1 << 24 // Linux: DMA_GCMD_SIRTP
	cmdCompatible = 1 << 23 // Linux: DMA_GCMD_CFI
	// cmdLasting are the command bits that stay set.
	cmdLasting = cmdTranslate | cmdQueue | cmdRemap | cmdCompatible
)

// vtdFormat describes VT-d's second-stage page tables.
var vtdFormat = format{read: 1, write: 2, large: 1 << 7, table: [6]uint64{1: 3, 2: 3, 3: 3, 4: 3, 5: 3}}

// vtd is a VT-d unit at work.
type vtd struct {
	*unit
	clean    func(entries) // see tables
	remapper *remapper     // nil unless interrupts are remapped

	mu       sync.Mutex // over commands and the queue
	root     node       // by bus, two words each
	contexts [256]entries
	queue    *queue // nil: there are registers only
	silent   error  // why its registers are of no use any more
}

func newVTD(u *unit, c Config) (*vtd, error) {
	v := &vtd{unit: u}
	if !u.caps.coherent() {
		v.clean = c.clean
		if v.clean == nil {
			v.clean = func(e entries) { dma.WriteBack(e) }
		}
	}
	var err error
	v.root.entries, v.root.addr, err = v.table(pageBytes)
	return v, err
}

// table allocates a zeroed table. If the unit does not snoop the caches, the zeroes are written back to memory.
func (v *vtd) table(bytes int) (entries, uint64, error) {
	e, at, err := v.unit.table(bytes)
	v.written(e)
	return e, at, err
}

func (v *vtd) newTables(top uint64) (*tables, int, error) {
	levels, reach := v.caps.levels(bits.Len64(top - 1))
	t, err := newTables(v.mem, &vtdFormat, levels, v.clean)
	return t, reach, err
}

func (v *vtd) nextDomain() (uint16, error) { return v.number(v.caps.domains()) }

func (v *vtd) written(e entries) {
	if v.clean != nil {
		v.clean(e)
	}
}

// attach gives a requester its domain. It has none yet.
func (v *vtd) attach(requester uint16, d *Domain) error {
	bus := requester >> 8
	if v.contexts[bus] == nil {
		table, at, err := v.table(pageBytes)
		if err != nil {
			return err
		}
		v.contexts[bus] = table
		v.root.entries[2*bus].Store(at | 1)
		v.written(v.root.entries[2*bus : 2*bus+1])
	}
	e := v.contexts[bus][2*(requester&0xff):][:2]
	e[1].Store(uint64(d.number)<<8 | uint64(d.tables.levels-2))
	e[0].Store(d.tables.root.addr | 1)
	v.written(e)
	return nil
}

// move implements engine. An entry must not change while it is present, as the unit may read half of it.
func (v *vtd) move(requester uint16, _, to *Domain) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	e := v.contexts[requester>>8][2*(requester&0xff):][:2]
	e[0].Store(0)
	v.written(e)
	if err := v.flush(); err != nil {
		return err
	}
	if err := v.attach(requester, to); err != nil {
		return err
	}
	return v.flush()
}

// flush has the unit read all tables anew, after the requests under way.
func (v *vtd) flush() error {
	if v.caps.writeBuffer() {
		if err := v.command(cmdWriteBuf, true); err != nil {
			return err
		}
	}
	return v.forgetAll()
}

// guestPages implements engine.
func (v *vtd) guestPages() (large bool, bits uint64) {
	const snoop = 1 << 11 // also requests with the attribute No Snoop are coherent
	if v.caps.snoopControl() {
		bits = snoop
	}
	return v.caps.largePages(), bits
}

// command turns something on or off and waits until it is so.
func (v *vtd) command(bit uint32, on bool) error {
	value := v.regs.Load32(regStatus) & cmdLasting
	want := uint32(0)
	if on {
		value, want = value|bit, bit
	} else {
		value &^= bit
	}
	v.regs.Store32(regCommand, value)
	return v.wait(func() bool {
		now := v.regs.Load32(regStatus) & bit
		if bit == cmdWriteBuf {
			return now == 0 // it says how long that takes
		}
		return now == want
	})
}

// wait returns when the unit has done something. One that has failed is not asked again,
// as in queue.finish.
func (v *vtd) wait(over func() bool) error {
	if v.silent == nil {
		v.silent = await(func() (bool, error) { return over(), nil })
	}
	return v.silent
}

// leave implements engine.
func (v *vtd) leave() error {
	if err := v.end(cmdTranslate, cmdRemap, cmdQueue); err != nil {
		return err
	}
	v.unprotect()
	return nil
}

// end turns off what is on.
func (v *vtd) end(list ...uint32) error {
	for _, bit := range list {
		if v.regs.Load32(regStatus)&bit == 0 {
			continue
		}
		if bit == cmdQueue { // what is in it must be done, unless the unit refuses that
			_ = await(func() (bool, error) {
				return v.regs.Load64(regQueueHead) == v.regs.Load64(regQueueTail) || v.regs.Load32(regFaults)&queueFaults != 0, nil
			})
		}
		if err := v.command(bit, false); err != nil {
			return err
		}
	}
	return nil
}

// unprotect opens the memory that the firmware has closed to all devices.
func (v *vtd) unprotect() {
	if v.caps.protected() {
		v.regs.Store32(regProtected, 0)
	}
}

// rootKind are the bits of the root table's address that say what kind of table it is.
const rootKind = 3 << 10

// start lets the unit translate. All requesters are attached. A unit that does so already
// goes on until it has the new tables: nobody may reach more in between. It can only not
// change to another kind of tables meanwhile.
func (v *vtd) start() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.regs.Load64(regRoot)&rootKind != 0 {
		if err := v.end(cmdTranslate); err != nil {
			return err
		}
	}
	if err := v.end(cmdRemap, cmdQueue); err != nil {
		return err
	}
	v.regs.Store32(regFaults, queueFaults|faultOverflow) // what somebody else's queue has caused
	if v.caps.queued() {
		if err := v.newQueue(); err != nil {
			return err
		}
		v.regs.Store64(regQueueTail, 0)
		v.regs.Store64(regQueue, v.queue.block.Addr)
		if err := v.command(cmdQueue, true); err != nil {
			return err
		}
	}
	v.regs.Store64(regRoot, v.root.addr)
	if err := v.command(cmdRoot, true); err != nil {
		return err
	}
	if err := v.forgetAll(); err != nil {
		return err
	}
	if err := v.command(cmdTranslate, true); err != nil {
		return err
	}
	v.unprotect()
	return nil
}

// Registers for invalidation.
const (
	contextsAll = 1<<63 | 1<<61
	pagesBegin  = 1 << 63
	pagesAll    = 1 << 60
	pagesOf     = 2 << 60
	pagesSome   = 3 << 60
)

// forgetAll forgets contexts first, as the pages of one that changes may come back.
func (v *vtd) forgetAll() error {
	drain := v.caps.drain()
	if v.queue != nil {
		v.queue.put(forgetContexts|allOfThem, 0)
		v.queue.put(forgetPages|allOfThem|drain<<pagesDrain, 0)
		return v.queue.finish()
	}
	v.regs.Store64(regContext, contextsAll)
	if err := v.wait(func() bool { return v.regs.Load64(regContext)>>63 == 0 }); err != nil {
		return err
	}
	return v.forgetByRegister(pagesAll, 0)
}

func (v *vtd) forgetByRegister(what, pages uint64) error {
	at := v.caps.invalidate()
	v.regs.Store64(at, pages)
	v.regs.Store64(at+8, pagesBegin|what|v.caps.drain()<<48)
	return v.wait(func() bool { return v.regs.Load64(at+8)>>63 == 0 })
}

// mostParts is how many spans are worth a command each. For more, all that the domain
// has is forgotten.
const mostParts = 64

// forget implements hardware.
func (v *vtd) forget(domain uint16, list []Span) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.forgetSpans(domain, list, leavesOnly); err != nil {
		v.broken(err)
	}
}

// forgetSpans is forget with the hint that only pages have changed, or without.
func (v *vtd) forgetSpans(domain uint16, list []Span, hint uint64) error {
	whole := !v.caps.pages() || len(list) > mostParts
	for _, s := range list {
		whole = whole || order(s) > v.caps.mostPages()
	}
	if whole {
		list = list[:1]
	}
	for _, s := range list {
		pages := s.From | uint64(order(s)) | hint
		switch {
		case v.queue == nil && whole:
			return v.forgetByRegister(pagesOf|uint64(domain)<<32, 0)
		case v.queue == nil:
			if err := v.forgetByRegister(pagesSome|uint64(domain)<<32, pages); err != nil {
				return err
			}
		case whole:
			v.queue.put(forgetPages|ofDomain|v.caps.drain()<<pagesDrain|uint64(domain)<<pagesDomain, 0)
		default:
			v.queue.put(forgetPages|onePart|v.caps.drain()<<pagesDrain|uint64(domain)<<pagesDomain, pages)
		}
	}
	if v.queue == nil {
		return nil
	}
	return v.queue.finish()
}

// order returns the base-2 logarithm of the number of pages in a span.
func order(s Span) int { return bits.TrailingZeros64((s.To - s.From) / pageBytes) }

// added implements hardware.
func (v *vtd) added(domain uint16, s Span) {
	if !v.caps.caching() && !v.caps.writeBuffer() {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	var err error
	if v.caps.caching() {
		err = v.forgetSpans(domain, s.split(nil), 0)
	} else {
		err = v.command(cmdWriteBuf, true)
	}
	if err != nil {
		v.broken(err)
	}
}
