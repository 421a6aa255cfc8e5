package nvme

import "ringo/devices"

// The registers (section 3.1).
const (
	barSize = 16 << 10 // Windows refuses a smaller one

	regCAP       = 0x00
	regVS        = 0x08
	regINTMS     = 0x0C
	regINTMC     = 0x10
	regCC        = 0x14
	regCSTS      = 0x1C
	regAQA       = 0x24
	regASQ       = 0x28
	regACQ       = 0x30
	regDoorbells = 0x1000
)

const (
	maxEntries = 1024 // of an I/O queue
	// The NVM command set, 30 s to become ready, contiguous queues; pages of 4 KiB only.
	capabilities uint64 = 1<<37 | 60<<24 | 1<<16 | (maxEntries - 1)
	version             = 0x0001_0400

	configEnable      = 1 << 0
	configUnsupported = 0x3FF0 // another command set, page size or arbitration
	configShutdown    = 3 << 14
	configWritable    = 0x00FF_FFF1

	statusReady         = 1 << 0
	statusFatal         = 1 << 1
	statusShutdownShift = 2
	shuttingDown        = 1
	shutDown            = 2
)

// registers serves the BAR.
type registers struct{ *Controller }

// Read gives any bytes of the registers, none of which changes by a read.
func (r registers) Read(off uint64, p []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := uint64(r.read(off&^3)) | uint64(r.read(off&^3+4))<<32
	devices.PutValue(p, v>>(8*(off&3)))
}

func (c *Controller) read(off uint64) (v uint32) {
	half := off & 4 * 8
	switch off {
	case regCAP, regCAP + 4:
		return uint32(capabilities >> half)
	case regVS:
		return version
	case regINTMS, regINTMC:
		return c.setMask(0, 0)
	case regCC:
		return c.configuration
	case regCSTS:
		if c.ready || c.Busy() {
			v |= statusReady
		}
		if c.fatal.Load() {
			v |= statusFatal
		}
		return v | uint32(c.shutdown&3)<<statusShutdownShift
	case regAQA:
		return c.adminSizes
	case regASQ, regASQ + 4:
		return uint32(c.adminSubmission >> half)
	case regACQ, regACQ + 4:
		return uint32(c.adminCompletion >> half)
	}
	return 0
}

// Write takes whole, aligned registers.
func (r registers) Write(off uint64, p []byte) {
	for ; len(p) >= 4 && off%4 == 0; p, off = p[4:], off+4 {
		switch v, n := le.Uint32(p), (off-regDoorbells)/8; {
		case off == regCC:
			r.configure(v)
		case off < regDoorbells:
			r.write(off, v)
		case n >= uint64(len(r.submissions)):
		case off&4 == 0:
			r.submissions[n].doorbell(v)
		default:
			r.completions[n].doorbell(r.Controller, v)
		}
	}
}

func (c *Controller) write(off uint64, v uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	setHalf := func(reg *uint64) {
		shift := off & 4 * 8
		*reg = (*reg&^(0xFFFF_FFFF<<shift) | uint64(v)<<shift) &^ (pageSize - 1)
	}
	switch off {
	case regINTMS:
		c.setMask(v, 0)
	case regINTMC:
		c.setMask(0, v)
	case regAQA:
		c.adminSizes = v & 0x0FFF_0FFF
	case regASQ, regASQ + 4:
		setHalf(&c.adminSubmission)
	case regACQ, regACQ + 4:
		setHalf(&c.adminCompletion)
	}
}

// configure serves CC (sections 7.3.2 "Controller Level Reset" and 7.6 "Controller Initialization
// and Shutdown Processing").
func (c *Controller) configure(v uint32) {
	c.switching.Lock()
	defer c.switching.Unlock()
	c.mu.Lock()
	was := c.configuration
	c.configuration = v & configWritable
	c.mu.Unlock()
	if (was^v)&configEnable != 0 {
		c.disable()
	}
	c.mu.Lock()
	if v&^was&configEnable != 0 {
		c.enable()
	}
	switch {
	case v&configShutdown == 0:
		c.shutdown = 0
	case !c.ready || c.fatal.Load():
		c.shutdown = shutDown
	case c.shutdown == 0:
		c.shutdown, c.flushDue = shuttingDown, true
	}
	c.mu.Unlock()
	c.submissions[0].queue.Serve()
}

// enable creates the admin queues. mu is held.
func (c *Controller) enable() {
	submissions, completions := c.adminSizes&0xFFF+1, c.adminSizes>>16&0xFFF+1
	if c.configuration&configUnsupported != 0 || submissions < 2 || completions < 2 {
		c.fatal.Store(true)
		return
	}
	c.completions[0].set(c, completionRing{base: c.adminCompletion, size: completions, interrupts: true, phase: true})
	c.submissions[0].create(submissionRing{base: c.adminSubmission, size: submissions})
	c.ready = true
}
