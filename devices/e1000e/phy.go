package e1000e

// Registers of the PHY (section 10.2.11 "PHY Registers").
const (
	phyControl         = 0
	phyStatus          = 1
	phyID1, phyID2     = 2, 3
	phyAdvertised      = 4
	phyPartner         = 5
	phyExpansion       = 6
	phyGigabitControl  = 9
	phyGigabitStatus   = 10
	phyExtendedStatus  = 15
	phyCopperControl   = 16 // the first of those that each page has for itself
	phyCopperStatus    = 17
	phyCopperEvents    = 19
	phyReceiveErrors   = 21
	phyPage            = 22
	phyPages, pageSize = 8, 32

	phyRestart   = 1 << 9
	phyPowerDown = 1 << 11
	phyReset     = 1 << 15
)

const (
	mdicWrite, mdicRead = 1, 2
	mdicReady           = 1 << 28
	mdicInterrupt       = 1 << 29
	mdicError           = 1 << 30
	phyAddress          = 1
)

// phy is the registers of the copper PHY, page by page. It negotiates 1000 Mb/s and full duplex,
// without flow control, in no time.
type phy [phyPages * pageSize]uint16

func (p *phy) reset() {
	*p = phy{phyControl: 0x1140, phyAdvertised: 0x0DE1, phyGigabitControl: 0x0300, phyCopperControl: 0x3360}
}

func (p *phy) powered() bool { return p[phyControl]&phyPowerDown == 0 }

// place is the index of a register on the selected page; it may be beyond the last page.
func (p *phy) place(reg int) int {
	if reg < phyCopperControl || reg == phyPage {
		return reg
	}
	return int(uint8(p[phyPage]))*pageSize + reg
}

func (p *phy) read(reg int, link bool) uint16 {
	linked := func(bits uint16) uint16 {
		if link {
			return bits
		}
		return 0
	}
	switch i := p.place(reg); i {
	case phyStatus:
		return 0x7949 | linked(0x0024) // negotiated, and up
	case phyID1:
		return 0x0141
	case phyID2:
		return 0x0CB1
	case phyPartner:
		return linked(0x41E1)
	case phyExpansion:
		return linked(1) // the partner can negotiate
	case phyGigabitStatus:
		return linked(0x3C00)
	case phyExtendedStatus:
		return 0x3000
	case phyCopperStatus:
		return linked(0xAC08) // 1000 Mb/s, full duplex, resolved, up
	case phyCopperEvents, phyReceiveErrors:
	default:
		if i < len(p) {
			return p[i]
		}
	}
	return 0
}

// write reports whether the link is negotiated again, or turned on or off.
func (p *phy) write(reg int, v uint16) (changed bool) {
	if reg == phyControl {
		changed = v&(phyReset|phyRestart) != 0 || (v^p[reg])&phyPowerDown != 0
		v &^= phyReset | phyRestart
	}
	if i := p.place(reg); i < len(p) {
		p[i] = v
	}
	return changed
}

// accessPHY does what a write to MDIC asks for. mu is held.
func (n *NIC) accessPHY(v uint32) {
	v &^= mdicError
	switch reg, address, op := int(v>>16&31), v>>21&31, v>>26&3; {
	case address == phyAddress && op == mdicRead:
		v = v&^0xFFFF | uint32(n.phy.read(reg, n.linkUp()))
	case address == phyAddress && op == mdicWrite:
		if n.phy.write(reg, uint16(v)) {
			n.raise(causeLSC)
		}
	default:
		v |= mdicError
	}
	n.regs[regMDIC] = v | mdicReady
	if v&mdicInterrupt != 0 {
		n.raise(causeMDAC)
	}
}
