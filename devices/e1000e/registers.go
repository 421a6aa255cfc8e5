package e1000e

import (
	"encoding/binary"
	"slices"

	"ringo/devices"
	"ringo/network/ether"
)

var le, be = binary.LittleEndian, binary.BigEndian

const barSize, portsSize = 128 << 10, 32

// Registers, by the number of their dword (section 10.2 "Configuration and Status Registers").
const (
	regCTRL     = 0
	regCTRLCopy = 0x0004 / 4
	regSTATUS   = 0x0008 / 4
	regEEC      = 0x0010 / 4
	regEERD     = 0x0014 / 4
	regCTRLEXT  = 0x0018 / 4
	regMDIC     = 0x0020 / 4
	regVET      = 0x0038 / 4
	regICR      = 0x00C0 / 4
	regICS      = 0x00C8 / 4
	regIMS      = 0x00D0 / 4
	regIMC      = 0x00D8 / 4
	regEIAC     = 0x00DC / 4
	regIAM      = 0x00E0 / 4
	regIVAR     = 0x00E4 / 4
	regRCTL     = 0x0100 / 4
	regTCTL     = 0x0400 / 4
	regTIPG     = 0x0410 / 4
	regLEDCTL   = 0x0E00 / 4
	regPBA      = 0x1000 / 4
	regPBS      = 0x1008 / 4
	regEEMNGCTL = 0x1010 / 4
	regEEWR     = 0x102C / 4
	regPSRCTL   = 0x2170 / 4
	regRxRing   = 0x2800 / 4
	regTxRing0  = 0x3800 / 4
	regTARC0    = 0x3840 / 4
	regTxRing1  = 0x3900 / 4
	regTARC1    = 0x3940 / 4
	regRXCSUM   = 0x5000 / 4
	regRFCTL    = 0x5008 / 4
	regMTA      = 0x5200 / 4
	regRA       = 0x5400 / 4
	regVFTA     = 0x5600 / 4
	regEnd      = 0xB648 / 4
)

const (
	ctrlMasterDisable = 1 << 2
	ctrlReset         = 1 << 26
	ctrlVLAN          = 1 << 30
	ctrlPHYReset      = 1 << 31

	statusFullDuplex = 1 << 0
	statusLinkUp     = 1 << 1
	statusGigabit    = 2<<6 | 2<<8
	statusPHYReset   = 1 << 10
	statusMaster     = 1 << 19

	extSelfClearing = 1<<12 | 1<<13 // speed detection, and reload of the EEPROM
	extEIAME        = 1 << 24
	extIAME         = 1 << 27

	packetBuffer = 40 // KiB, which PBA divides
)

// block is a range of registers, by their offsets.
type block struct{ start, end int }

// blocks are the registers that keep a value, in the order of the saved state. Others read as 0.
var blocks = []block{
	{0x0000, 0x0180}, {0x0400, 0x0460}, {0x0E00, 0x0E04}, {0x0F00, 0x0F14}, {0x1000, 0x1050}, {0x2160, 0x2174},
	{0x2800, 0x2830}, {0x2900, 0x2930}, {0x2C00, 0x2C0C}, {0x3800, 0x3844}, {0x3900, 0x3944}, {0x4000, 0x4128},
	{0x5000, 0x500C}, {0x5200, 0x5480}, {0x5600, 0x5840}, {0x5B00, 0x5B68}, {0x5C00, 0x5CA8}, {0xB600, 0xB648},
}

// registers is the register file.
type registers [regEnd]uint32

// reset gives the values that the registers have when the EEPROM has been loaded.
func (r *registers) reset(mac ether.MAC) {
	const configurationDone = 1 << 18
	clear(r[:])
	r[regCTRL] = 0x0010_0241 // full duplex, link up, 1000 Mb/s
	r[regSTATUS] = statusPHYReset
	r[regVET] = 0x8100
	r[regTIPG] = 0x0060_2008
	r[regLEDCTL] = 0x0007_8406
	r[regPBA], r[regPBS] = packetBuffer/2<<16|packetBuffer/2, packetBuffer
	r[regEEMNGCTL] = configurationDone
	r[regPSRCTL] = 0x0004_0402
	r[regTARC0], r[regTARC1] = 0x403, 0x403
	r[regRXCSUM] = checkIP | checkTransport
	r[regRA], r[regRA+1] = le.Uint32(mac[:]), uint32(le.Uint16(mac[4:]))|addressValid
}

// dwords serves a BAR of 32-bit registers. A part of one can be read, but not written.
type dwords struct {
	read  func(reg int) uint32
	write func(reg int, v uint32)
}

func (d dwords) Read(off uint64, p []byte) {
	for len(p) > 0 {
		n := min(4-off%4, uint64(len(p)))
		devices.PutValue(p[:n], uint64(d.read(int(off/4))>>(off%4*8)))
		off, p = off+n, p[n:]
	}
}

func (d dwords) Write(off uint64, p []byte) {
	for ; off%4 == 0 && len(p) >= 4; off, p = off+4, p[4:] {
		d.write(int(off/4), le.Uint32(p))
	}
}

// The ports are a window onto the registers.
const portIOADDR, portIODATA = 0, 1

func (n *NIC) window() uint32 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ioAddress
}

func (n *NIC) readPort(port int) uint32 {
	switch port {
	case portIOADDR:
		return n.window()
	case portIODATA:
		return n.read(int(n.window() / 4))
	}
	return 0
}

func (n *NIC) writePort(port int, v uint32) {
	switch port {
	case portIOADDR:
		n.mu.Lock()
		defer n.mu.Unlock()
		n.ioAddress = v & 0xF_FFFF
	case portIODATA:
		n.write(int(n.window()/4), v)
	}
}

func (n *NIC) read(reg int) uint32 {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case reg >= regEnd:
		return 0
	case reg == regCTRLCopy:
		return n.regs[regCTRL]
	case reg == regSTATUS:
		return n.status()
	case reg == regEEC:
		return eepromControl(n.regs[reg])
	case reg == regEEWR:
		return eepromDone // writes are dropped
	case reg == regICR:
		return n.readCauses()
	case reg == regICS:
		return n.regs[regICR]
	case isCounter(reg):
		return n.regs.readCounter(reg)
	}
	return n.regs[reg]
}

func (n *NIC) status() uint32 {
	v := n.regs[regSTATUS] | statusFullDuplex | statusGigabit
	if n.linkUp() {
		v |= statusLinkUp
	}
	if n.regs[regCTRL]&ctrlMasterDisable == 0 {
		v |= statusMaster
	}
	return v
}

// write stores a register, and then does the work that this asks for.
func (n *NIC) write(reg int, v uint32) {
	if reg == regCTRLCopy {
		reg = regCTRL
	}
	if reg == regCTRL && v&ctrlReset != 0 {
		n.reset(v&ctrlPHYReset != 0)
		return
	}
	n.store(reg, v)
	switch reg {
	case regTCTL, regTxRing0 + ringTail, regTxRing1 + ringTail:
		n.transmit()
	case regRxRing + ringTail:
		n.drain(false)
	}
}

func (n *NIC) store(reg int, v uint32) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := &n.regs
	switch reg {
	case regCTRL:
		n.setControl(v)
	case regSTATUS:
		r[reg] &= v
	case regEERD:
		r[reg] = n.eeprom.read(v)
	case regCTRLEXT:
		r[reg] = v &^ extSelfClearing
	case regMDIC:
		n.accessPHY(v)
	case regICR:
		n.clearCauses(v)
	case regICS:
		n.raise(v)
	case regIMS:
		n.setInterrupts(r[regICR], r[regIMS]|v)
	case regIMC:
		n.setInterrupts(r[regICR], r[regIMS]&^v)
	case regRCTL:
		r[reg] = v
		if v&rctlEnable == 0 {
			n.rx.backlog.Drop()
		}
	case regPBA:
		received := min(v&0x3F, packetBuffer)
		r[reg] = (packetBuffer-received)<<16 | received
	case regEEMNGCTL:
	default:
		if !isCounter(reg) && slices.ContainsFunc(blocks, func(b block) bool { return b.start <= 4*reg && 4*reg < b.end }) {
			r[reg] = v
		}
	}
}

func (n *NIC) setControl(v uint32) {
	if n.regs[regCTRL]&^v&ctrlMasterDisable != 0 {
		n.later()
	}
	n.regs[regCTRL] = v
	if v&ctrlPHYReset != 0 {
		n.phy.reset()
		n.regs[regSTATUS] |= statusPHYReset
		n.raise(causeLSC)
	}
}
