package e1000

import (
	"sync"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// fake is a card as the manual describes it, as far as the driver uses it.
type fake struct {
	*igbFake // nil: an older one
	machine  *pcitest.Machine
	function *pcitest.Function
	device   *pci.Device

	mu       sync.Mutex
	regs     map[uint32]uint32
	contexts [4][]byte // by queue
	partial  [4][]byte // what has come of a frame without its end
	stopped  bool      // it sends nothing
	bare     bool      // a reset leaves the address in the EEPROM
	dark     bool      // and the link is to be looked for
	sent     [][]byte  // what has left
	by       []int     // and by which queue
	cut      int       // frames that the card has cut
	padded   int       // and padded
	resets   int
	irqs     int
	looked   func() // is called once, when somebody has read STATUS
}

// conventional reports whether a card is one for conventional PCI.
func conventional(product uint16) bool { return product == 0x100e || product == 0x100f }

func newFake(product uint16) *fake { return newFakeWith(product, 5) }

// newFakeWith has so many vectors, if it is a card with MSI-X.
func newFakeWith(product uint16, vectors int) *fake {
	f := &fake{machine: pcitest.New(), function: pcitest.NewFunction(vendorIntel, product, 0x020000)}
	if !conventional(product) && product != product82574L {
		f.igbFake = &igbFake{fake: f}
	}
	f.reset()
	f.function.Config[0x2e] = 1 // subsystem ID
	f.function.SetBAR(0, 128<<10, false, f)
	if !conventional(product) {
		f.function.AddMSIX(vectors, 4)
	}
	f.machine.Plug(pci.Address{Device: 3}, f.function)
	f.device = pci.Scan(f.machine)[0]
	return f
}

func (f *fake) reset() {
	f.regs = map[uint32]uint32{regRAL0: 0x12005452, regRAH0: 0x80005634, regSTATUS: 0x80080783}
	f.contexts, f.partial = [4][]byte{}, [4][]byte{}
	if f.bare {
		delete(f.regs, regRAH0)
	}
	if f.dark {
		f.regs[regSTATUS] &^= statusLU
	}
	if f.igbFake != nil {
		f.igbFake.reset()
	}
	f.resets++
}

func (f *fake) Load(off uint32, _ int) uint64 {
	f.mu.Lock()
	v, then := f.regs[off], func() {}
	switch {
	case off == regICR:
		f.regs[regICR] = 0
	case off == regSTATUS && f.looked != nil:
		then, f.looked = f.looked, nil
	}
	f.mu.Unlock()
	then()
	return uint64(v)
}

func (f *fake) Store(off uint32, _ int, v uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if off == regICR {
		f.regs[regICR] &^= uint32(v)
		return
	}
	if f.igbFake != nil && f.igbFake.store(off, uint32(v)) {
		return
	}
	switch off {
	case regCTRL:
		if v&ctrlRST != 0 {
			f.reset()
			return
		}
	case regIMS:
		f.regs[regIMS] |= uint32(v)
		f.cause(0)
		return
	case regIMC:
		f.regs[regIMS] &^= uint32(v)
		return
	}
	f.regs[off] = uint32(v)
	if off == regEERD && v&eerdSTART != 0 {
		f.regs[off] = f.eeprom(uint32(v))
	}
	if off&^0x300 == tdt {
		f.transmit()
	}
}

// eeprom reads one of the words of the address.
func (f *fake) eeprom(v uint32) uint32 {
	at, done := v>>2, uint32(1<<1)
	if conventional(f.device.Product) {
		at, done = v>>8, 1<<4
	}
	return uint32([]uint16{0x5452, 0x1200, 0x5634}[at])<<16 | done
}

// cause is an interrupt, if it is not masked. f.mu is held.
func (f *fake) cause(why uint32) {
	f.regs[regICR] |= why
	switch {
	case f.igbFake != nil:
		f.signal()
	case f.device.Product == product82574L:
		f.signal574()
	case f.regs[regICR]&f.regs[regIMS] != 0:
		f.irqs++
		f.function.Interrupt(0)
	}
}

// signal574 sends the vectors that IVAR has for RxQ0, RxQ1 and Other.
func (f *fake) signal574() {
	const eiac, ivar = 0xDC, 0xE4
	if f.regs[regICR]&icrLSC != 0 {
		f.regs[regICR] |= 1 << 24
	}
	for _, field := range []int{0, 1, 4} {
		bit, entry := uint32(1)<<(20+field), f.regs[ivar]>>(4*field)
		if f.regs[regICR]&f.regs[regIMS]&bit != 0 && entry&8 != 0 {
			f.regs[regICR] &^= f.regs[eiac] & bit
			f.irqs++
			f.function.Interrupt(int(entry & 7))
		}
	}
}

func (f *fake) link(up bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.regs[regSTATUS] &^= statusLU
	if up {
		f.regs[regSTATUS] |= statusLU
	}
	f.cause(icrLSC)
}

func (f *fake) isDark() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.regs[regSTATUS]&statusLU == 0
}

func (f *fake) stop(stopped bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stopped = stopped
	f.transmit()
}

func (f *fake) take() [][]byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := f.sent
	f.sent, f.by = nil, nil
	return list
}
