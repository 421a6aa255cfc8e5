package nucleus

import (
	"syscall"
	"unsafe"

	"ringo/nucleus/reg"
)

// Each CPU has its own device vectors. A table in a frame of its own, which
// comes with the CPU's first one, says where they go. An interrupt is known to
// Go code by the CPU's number and the vector.

// Vectors of the host. Device interrupts use 0x30 to 0xEF.
const (
	vectorSpurious = 0xFF
	vectorTimer    = 0xFE
	vectorResched  = 0xFD
	vectorTLB      = 0xFC
	vectorCall     = 0xFB
	vectorError    = 0xFA
	vectorPosted   = 0xF9
	vectorDevice   = 0x30
	deviceEnd      = 0xF0
)

// irqBinding is the destination of a vector.
type irqBinding struct {
	fd       uint32 // the counter; 0: the vector is free
	gsi      uint32 // of an I/O APIC, or noGSI
	low      uint32 // the low word of the redirection entry
	limited  uint32 // microseconds that it was charged at its CPU's limit (irqlimit.go)
	soft     uint16 // 1 + the number of its handler (softirq.go), or 0
	level    bool
	assigned bool // a VM controls its device
}

type vectorTable [deviceEnd - vectorDevice]irqBinding

// noGSI marks a message-signalled interrupt.
const noGSI = ^uint32(0)

// irqLock guards which vectors are taken, and the I/O APICs.
var irqLock spinlock

func (c *CPU) vectors() *vectorTable { return (*vectorTable)(unsafe.Pointer(c.devices)) }

// binding returns the binding of a vector of c, or nil.
func (c *CPU) binding(vector uint32) *irqBinding {
	if c.devices == 0 || vector < vectorDevice || vector >= deviceEnd {
		return nil
	}
	if b := &c.vectors()[vector-vectorDevice]; b.fd != 0 {
		return b
	}
	return nil
}

// bindingOf finds an interrupt by what bindISA and bindMSI gave, or returns nil.
func bindingOf(irq uint64) *irqBinding {
	if irq>>8 >= uint64(nCPU.Load()) {
		return nil
	}
	return cpus[irq>>8].binding(uint32(irq & 0xff))
}

// takeVector assigns c's next free vector to b and returns the interrupt's
// number. irqLock is held.
func (c *CPU) takeVector(b irqBinding) uint64 {
	if c.devices == 0 {
		f := allocFrame()
		if f == 0 {
			return errno(syscall.ENOMEM)
		}
		c.devices = physPtr(f)
	}
	for i := range c.vectors() {
		if to := &c.vectors()[i]; to.fd == 0 {
			v := uint32(vectorDevice + i)
			b.low |= v
			*to = b
			c.nDevices++
			return uint64(c.number)<<8 | uint64(v)
		}
	}
	return errno(syscall.ENOSPC)
}

func isCounter(fd uint64) bool { return fd < maxFDs && fdTable[fd].kind == fdEvent }

// bindMSI binds the counter fd to a vector of CPU cpu, or of the CPU with the fewest if there is no such
// CPU.
func bindMSI(cpu, fd uint64) uint64 {
	if !isCounter(fd) {
		return errno(syscall.EINVAL)
	}
	irqLock.lock()
	c := quietest()
	if cpu < uint64(nCPU.Load()) && cpus[cpu].apicID <= msiAPICs {
		c = &cpus[cpu]
	}
	irq := c.takeVector(irqBinding{fd: uint32(fd), gsi: noGSI})
	irqLock.unlock()
	return irq
}

// msiAPICs is the last APIC ID that a message can name: it has eight bits for
// them, and all of them set means everybody.
const msiAPICs = 254

// quietest is the CPU with the fewest device interrupts.
func quietest() *CPU {
	best := &cpus[0]
	for i := uint32(1); i < nCPU.Load(); i++ {
		if c := &cpus[i]; c.nDevices < best.nDevices && c.apicID <= msiAPICs {
			best = c
		}
	}
	return best
}

// freeIRQ frees a vector. Its device must be quiet: what still comes is dropped, or counted for the next
// owner.
func freeIRQ(irq uint64) uint64 {
	irqLock.lock()
	b := bindingOf(irq)
	if b == nil {
		irqLock.unlock()
		return errno(syscall.EINVAL)
	}
	if a, pin := ioapicFor(b.gsi); a != nil {
		a.write(ioapicRedirect+2*pin, redirectMasked)
	}
	*b = irqBinding{}
	cpus[irq>>8].nDevices--
	irqLock.unlock()
	return 0
}

// holdPin masks the pin of a level-triggered interrupt until the driver has served
// the device. That comes before the end of the interrupt: after it a pin that is
// still up sends the next one.
func (c *CPU) holdPin(vector uint32) {
	if b := c.binding(vector); b != nil && b.level {
		b.mask(redirectMasked)
	}
}

// deviceInterrupt passes an interrupt on to its driver.
func (c *CPU) deviceInterrupt(vector uint32) {
	b, now := c.binding(vector), reg.ReadTSC()
	c.chargeInterrupt(b, now)
	c.limitInterrupts(now)
	c.deliverInterrupt(b)
}

func (c *CPU) deliverInterrupt(b *irqBinding) {
	switch {
	case b == nil:
	case b.soft != 0 && c.lends() && c.interleaving.until == 0 && !collectorMarks(): // a handler may allocate
		c.raiseSoftirq(uint32(b.soft) - 1)
	default:
		c.signal(b.fd)
	}
}

// unmaskIRQ lets a level-triggered interrupt come again, or for the first time any that
// comes by a pin.
func unmaskIRQ(irq uint64, first bool) uint64 {
	b := bindingOf(irq)
	if b == nil {
		return errno(syscall.EINVAL)
	}
	if b.level || first {
		b.mask(0)
	}
	return 0
}

// mask sets or clears the mask of a pin.
func (b *irqBinding) mask(bit uint32) {
	irqLock.lock()
	if a, pin := ioapicFor(b.gsi); a != nil && b.fd != 0 {
		a.write(ioapicRedirect+2*pin, b.low|bit)
	}
	irqLock.unlock()
}
