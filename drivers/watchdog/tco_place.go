package watchdog

import (
	"errors"

	"ringo/drivers/pci"
)

// Where chip sets have the TCO timer's registers, and the bit that keeps it from
// resetting the machine.

type products struct{ first, last uint16 }

// bridgeTCO are the bridges to LPC of ICH9 and ICH10, of the 5 to 9 series, and of their
// siblings for servers.
var bridgeTCO = []products{
	{0x2912, 0x2919}, {0x3a14, 0x3a1a}, {0x3b00, 0x3b1f}, {0x1c40, 0x1c5f}, {0x1d40, 0x1d41}, {0x1e40, 0x1e5f},
	{0x8c40, 0x8c5f}, {0x8cc0, 0x8cc6}, {0x8d40, 0x8d5f}, {0x9c40, 0x9c47}, {0x9cc0, 0x9cc9},
}

// sidebandTCO are the SMBus controllers of the 100 and 200 series and of C620, whose bit
// lies behind a bridge that the firmware hides.
var sidebandTCO = []products{
	{0xa123, 0xa123}, {0x9d23, 0x9d23}, {0xa1a3, 0xa1a3}, {0xa223, 0xa223}, {0xa2a3, 0xa2a3}, {0xa3a3, 0xa3a3},
}

// controlTCO lists the chip sets that have the bit in a register of the timer: the 300 series and later, and C740.
var controlTCO = []products{
	{0xa323, 0xa323}, {0x9da3, 0x9da3}, {0x1bc9, 0x1bc9}, {0x18df, 0x18df}, {0x34a3, 0x34a3}, {0x38a3, 0x38a3},
	{0x02a3, 0x02a3}, {0x06a3, 0x06a3}, {0x43a3, 0x43a3}, {0xa0a3, 0xa0a3}, {0x4da3, 0x4da3}, {0x4b23, 0x4b23},
	{0x7aa3, 0x7aa3}, {0x51a3, 0x51a3}, {0x54a3, 0x54a3}, {0x7a23, 0x7a23}, {0x7e22, 0x7e22}, {0x7f23, 0x7f23},
}

func among(p uint16, list []products) bool {
	for _, r := range list {
		if p >= r.first && p <= r.last {
			return true
		}
	}
	return false
}

var errOff = errors.New("the firmware has given its registers no address")

// bridge finds the timer of an LPC bridge. Its ports follow the power management ports, and the bit is in the chip
// set's general control and status register.
func bridge(m pci.Machine, d *pci.Device) (*tco, error) {
	const (
		powerBase, powerControl, powerOn = 0x40, 0x44, 1 << 7
		rootBase, rootOn, rootBytes      = 0xf0, 1, 16 << 10
		control, noReboot                = 0x3410, 1 << 5
	)
	ports, root := uint16(d.Config.Load32(powerBase)&0xff80), d.Config.Load32(rootBase)
	if ports == 0 || d.Config.Load8(powerControl)&powerOn == 0 || root&rootOn == 0 {
		return nil, errOff
	}
	regs, err := m.Memory(uint64(root&^(rootBytes-1)), rootBytes)
	if err != nil {
		return nil, err
	}
	return &tco{regs: m.Ports(ports, 128), at: tcoBeforePort, port: ports, guard: regs, guardAt: control, guardMask: noReboot}, nil
}

// onSMBus finds the timer whose address the SMBus controller has.
func onSMBus(m pci.Machine, d *pci.Device) (*tco, error) {
	const base, control, on = 0x50, 0x54, 1 << 8
	port := uint16(d.Config.Load32(base) & 0xffe0)
	if port == 0 || d.Config.Load32(control)&on == 0 {
		return nil, errOff
	}
	regs := m.Ports(port, tcoPorts)
	return &tco{regs: regs, port: port, guard: controlRegister{regs}, guardAt: tcoControl, guardMask: tcoNoReboot}, nil
}

// controlRegister makes the timer's control register, which has 16 bits, look like a guard of 32.
type controlRegister struct{ pci.Registers }

func (n controlRegister) Load32(off uint32) uint32     { return uint32(n.Load16(off) &^ tcoNMINow) }
func (n controlRegister) Store32(off uint32, v uint32) { n.Store16(off, uint16(v)) }

// behindSideband is onSMBus where the bit is a register of the SMBus controller that only
// the bridge to the chip set's sideband reaches, function 1 of the same device. It is
// shown for as long as it takes to read its address.
func behindSideband(m pci.Machine, d *pci.Device) (*tco, error) {
	const (
		hide, hidden       = 0xe0, 1 << 8
		base               = 0x10
		port, control      = 0xc60000, 0x0c
		portBytes          = 64 << 10
		noReboot      uint = 1 << 1
	)
	t, err := onSMBus(m, d)
	if err != nil {
		return nil, err
	}
	a := d.Address
	a.Function = 1
	bridge := m.Config(a)
	was := bridge.Load32(hide)
	if was&hidden != 0 {
		bridge.Store32(hide, 0)
	}
	at := uint64(bridge.Load32(base)&^0xf) | uint64(bridge.Load32(base+4))<<32
	if was&hidden != 0 {
		bridge.Store32(hide, hidden)
	}
	if at == 0 || uint32(at) == ^uint32(0xf) {
		return nil, errOff
	}
	t.guard, err = m.Memory(at+port, portBytes)
	t.guardAt, t.guardMask = control, uint32(noReboot)
	return t, err
}
