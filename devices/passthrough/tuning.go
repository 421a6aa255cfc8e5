package passthrough

import (
	"encoding/binary"

	"ringo/devices/pci"
)

// Registers of the PCI Express capability.
const (
	expressDevCap  = 0x04 // Linux: PCI_EXP_DEVCAP
	expressDevCtl  = 0x08 // Linux: PCI_EXP_DEVCTL
	expressDevCap2 = 0x24 // Linux: PCI_EXP_DEVCAP2
	expressDevCtl2 = 0x28 // Linux: PCI_EXP_DEVCTL2

	devCtlShown       = 0x70f0 // Linux: PCI_EXP_DEVCTL_RELAX_EN | PCI_EXP_DEVCTL_PAYLOAD | PCI_EXP_DEVCTL_READRQ
	completionTimeout = 0x1f   // Linux: PCI_EXP_DEVCTL2_COMP_TIMEOUT | PCI_EXP_DEVCTL2_COMP_TMOUT_DIS
)

// tuning holds Device Control and Device Control 2 for a trusted guest. Drivers set these registers to suit their
// cards: smartpqi and cxgb4 raise the completion timeout, and tg3 turns relaxed ordering off.
type tuning struct {
	at               [2]int // the registers' offsets; 0 if the guest cannot tune that register
	initial, applied [2]uint16
}

// newTuning copies the hardware's values into the guest's PCI Express capability.
func newTuning(r reader, c *pci.Capability) (t tuning) {
	hardware := func(reg int) uint16 { return uint16(r.word(uint32(c.At + reg))) }
	show := func(reg int, v uint16) {
		binary.LittleEndian.PutUint16(c.Body[reg-2:], binary.LittleEndian.Uint16(c.Body[reg-2:])|v)
	}
	t.at[0], t.initial[0] = c.At+expressDevCtl, hardware(expressDevCtl)&devCtlShown
	show(expressDevCtl, t.initial[0])
	show(expressDevCap, t.initial[0]>>5&7) // the largest supported payload size is shown as the one in use
	if len(c.Body) >= expressDevCtl2 {
		t.at[1], t.initial[1] = c.At+expressDevCtl2, hardware(expressDevCtl2)&completionTimeout
		show(expressDevCtl2, t.initial[1])
		show(expressDevCap2, hardware(expressDevCap2)&completionTimeout)
		c.Writable = append(c.Writable, make([]byte, expressDevCtl2-len(c.Writable))...)
		c.Writable[expressDevCtl2-2] = completionTimeout
	}
	t.applied = t.initial
	return t
}

// tune passes the guest's changes to the host. mu is held.
func (f *function) tune() {
	var want [2]uint16
	for i, at := range f.tuning.at {
		if at != 0 {
			want[i] = f.guest.Register(at)
		}
	}
	if want != f.tuning.applied {
		f.tuning.applied = want
		f.host.Tune(want[0], want[1])
	}
}
