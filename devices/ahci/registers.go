package ahci

import (
	"ringo/devices"
	"ringo/memory"
)

// The memory registers (AHCI section 3).
const (
	barSize    = 0x1000
	portsStart = 0x100
	portSize   = 0x80

	regCAP = 0x00
	regGHC = 0x04
	regIS  = 0x08
	regPI  = 0x0C
	regVS  = 0x10

	regCLB  = 0x00
	regFB   = 0x08
	regPxIS = 0x10
	regIE   = 0x14
	regCMD  = 0x18
	regTFD  = 0x20
	regSIG  = 0x24
	regSSTS = 0x28
	regSCTL = 0x2C
	regSACT = 0x34
	regCI   = 0x38
)

const (
	slots = 32
	// 64-bit addresses, NCQ, command list override, 6 Gbit/s, AHCI only, PIO in several blocks.
	capabilities = 1<<31 | 1<<30 | 1<<24 | 3<<20 | 1<<18 | 1<<15 | (slots-1)<<8
	version      = 0x0001_0200

	controlReset      = 1 << 0
	controlInterrupts = 1 << 1
	controlAHCI       = 1 << 31
)

// PxCMD.
const (
	commandStart       = 1 << 0
	commandPowered     = 3 << 1 // SUD and POD, which are fixed
	commandOverride    = 1 << 3
	commandReceive     = 1 << 4
	commandSlotShift   = 8
	commandReceiving   = 1 << 14
	commandListRunning = 1 << 15
	commandWritable    = commandStart | commandReceive | 3<<24 // with ATAPI and DLAE
)

// PxIS and PxIE.
const (
	causeRegisterFIS = 1 << 0
	causePIOSetup    = 1 << 1
	causeDeviceBits  = 1 << 3
	causeHostBus     = 1 << 29
	causeTaskFile    = 1 << 30
	causesMask       = 0xFDC0_00FF
)

// PxSSTS and PxSCTL.
const (
	linkUp       = 0x133 // active, 6 Gbit/s, communication established
	linkOffline  = 4
	detectMask   = 0xF
	detectReset  = 1
	linkWritable = 0xFFF
)

// registers serves the BAR.
type registers struct{ *Controller }

// Read gives any bytes of the registers, none of which changes by a read.
func (r registers) Read(off uint64, p []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := uint64(r.read(off &^ 3))
	if off&3+uint64(len(p)) > 4 {
		v |= uint64(r.read(off&^3+4)) << 32
	}
	devices.PutValue(p, v>>(8*(off&3)))
}

func (c *Controller) portAt(off uint64) *port {
	if n := (off - portsStart) / portSize; off >= portsStart && n < uint64(len(c.ports)) {
		return c.ports[n]
	}
	return nil
}

func (c *Controller) read(off uint64) uint32 {
	switch off {
	case regCAP:
		return capabilities | uint32(len(c.ports)-1)
	case regGHC:
		if c.resetting && c.Busy() {
			return controlReset | controlAHCI
		}
		return c.control | controlAHCI
	case regIS:
		return c.pending
	case regPI:
		return 1<<len(c.ports) - 1
	case regVS:
		return version
	}
	if p := c.portAt(off); p != nil {
		return p.read(off % portSize)
	}
	return 0
}

func (p *port) read(reg uint64) uint32 {
	switch reg {
	case regCLB, regCLB + 4:
		return uint32(p.commandList >> (reg & 4 * 8))
	case regFB, regFB + 4:
		return uint32(p.fisArea >> (reg & 4 * 8))
	case regPxIS:
		return p.causes
	case regIE:
		return p.enabled
	case regCMD:
		v := p.command | commandPowered | uint32(p.slot%slots)<<commandSlotShift
		if p.command&commandReceive != 0 {
			v |= commandReceiving
		}
		if p.command&commandStart != 0 || p.queue.Busy() {
			v |= commandListRunning
		}
		return v
	case regTFD:
		return uint32(p.taskFile)
	case regSIG:
		return p.signature()
	case regSSTS:
		if detect := p.link & detectMask; detect != 0 {
			return detect & linkOffline
		}
		return linkUp
	case regSCTL:
		return p.link
	case regSACT:
		return p.active
	case regCI:
		return p.issued
	}
	return 0
}

// followUp is what a write needs done without the controller's lock.
type followUp int

const (
	nothing followUp = iota
	serve
	cancel
	announce // the device's signature goes to the FIS area
)

// Write takes whole, aligned registers.
func (r registers) Write(off uint64, p []byte) {
	for ; len(p) >= 4 && off%4 == 0; p, off = p[4:], off+4 {
		v := le.Uint32(p)
		if port := r.portAt(off); port != nil {
			port.follow(port.write(off%portSize, v))
		} else if r.write(off, v) == cancel {
			r.CancelAll()
		}
	}
}

func (c *Controller) write(off uint64, v uint32) followUp {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case off == regGHC && v&controlReset != 0:
		c.reset()
		c.resetting = true
		return cancel
	case off == regGHC:
		was := c.control
		c.control = v & controlInterrupts
		c.interrupt(was != c.control)
	case off == regIS: // a port that still has a cause sets its bit again
		c.interrupt(v&c.pending != 0)
	}
	return nothing
}

func (p *port) write(reg uint64, v uint32) followUp {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	started := p.command&commandStart != 0
	switch reg {
	case regCLB, regCLB + 4:
		p.commandList = setHalf(p.commandList, reg, v) & commandListMask
	case regFB, regFB + 4:
		p.fisArea = setHalf(p.fisArea, reg, v) & fisAreaMask
	case regPxIS:
		p.causes &^= v
		p.raise(0)
	case regIE:
		news := v &^ p.enabled & p.causes
		p.enabled = v & causesMask
		p.raise(news)
	case regCMD:
		return p.writeCommand(v)
	case regSCTL:
		return p.writeLink(v)
	case regSACT:
		if started {
			p.active |= v
		}
	case regCI:
		if started {
			p.issued |= v
			return serve
		}
	}
	return nothing
}

func setHalf(old, reg uint64, v uint32) uint64 {
	shift := reg & 4 * 8
	return old&^(0xFFFF_FFFF<<shift) | uint64(v)<<shift
}

func (p *port) writeCommand(v uint32) followUp {
	was := p.command
	p.command = v & commandWritable
	if v&commandOverride != 0 {
		p.taskFile &^= statusBusy | statusDRQ
	}
	switch {
	case was&^v&commandStart != 0:
		p.stop()
		return cancel
	case v&^was&commandReceive != 0:
		return announce
	}
	return nothing
}

// writeLink serves PxSCTL, by which the driver resets the link and the device (COMRESET).
func (p *port) writeLink(v uint32) followUp {
	was := p.link & detectMask
	p.link = v & linkWritable
	switch {
	case v&detectMask == detectReset:
		p.stop()
		p.taskFile = statusBusy
		return cancel
	case v&detectMask == 0 && was != 0:
		p.resetDevice()
		return announce
	}
	return nothing
}

func (p *port) follow(f followUp) {
	switch f {
	case serve:
		p.queue.Serve()
	case cancel:
		p.queue.Cancel()
	case announce:
		p.announce()
	}
}

// announce writes the FIS that a device sends after its reset, once the port can receive it.
func (p *port) announce() {
	p.c.mu.Lock()
	due := p.unannounced && p.command&commandReceive != 0 && p.c.function.Master()
	p.unannounced = p.unannounced && !due
	fis, at := registerFIS(p.taskFile, p.signature()), memory.GPA(p.fisArea+registerFISAt)
	p.c.mu.Unlock()
	if due {
		_ = p.c.memory.WriteAt(fis[:], at) // the first command finds out if that is not RAM
	}
}
