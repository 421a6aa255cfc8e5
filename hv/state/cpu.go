package state

import (
	"encoding/binary"
	"fmt"

	"ringo/hv/msr"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/x86"
)

var schemaCPU = snapshot.Schema{Name: "vcpu", Version: 1}

// Board is what a CPU needs from the rest of its VM.
type Board interface {
	// Model may change during a restore: the header can hide features.
	Model() Model
	// TSC is the host's TSC as the VM sees it.
	TSC() uint64
	// MXCSR has the bits of MXCSR that this host's processor has.
	MXCSR() uint32
	// FollowArchCapabilities keeps the value of ARCH_CAPABILITIES that the guest has seen, or
	// refuses it.
	FollowArchCapabilities(seen uint64) error
}

// CPU is the snapshot.Snapshotter of a vCPU. The local APIC is saved as a device.
type CPU struct {
	regs  *vcpu.Registers
	area  *vcpu.Area
	msrs  *msr.File
	board Board
}

// NewCPU returns the Snapshotter of the vCPU of regs, whose other MSRs are in msrs.
func NewCPU(regs *vcpu.Registers, msrs *msr.File, b Board) *CPU {
	return &CPU{regs: regs, area: regs.VCPU.Area(), msrs: msrs, board: b}
}

// Name is the instance's name in a snapshot.
func (c *CPU) Name() string { return fmt.Sprintf("vcpu%d", c.regs.ID) }

// Schema implements snapshot.Snapshotter.
func (c *CPU) Schema() snapshot.Schema { return schemaCPU }

// Save implements snapshot.Snapshotter.
func (c *CPU) Save(e *snapshot.Encoder) error {
	c.regs.State.PDPTE = [4]uint64{} // AMD-V keeps none: the receiver reads them
	c.recallNMI()
	s := c.regs.Store(x86.GroupAll)
	s.TSC = c.area.GuestTSC(c.board.TSC())
	c.trim(s)
	saveState(e, s)
	e.Uint64("tsc-adjust", c.area.TSCAdjust)
	values := c.msrs.Values()
	flat := make([]uint64, 0, 2*len(values))
	for _, v := range values {
		flat = append(flat, uint64(v.Number), v.Value)
	}
	if v, ok := c.board.Model().Policy.ArchCapabilities(); ok {
		flat = append(flat, x86.MSRArchCapabilities, v)
	}
	if c.area.PVEOI != 0 {
		flat = append(flat, x86.MSRKVMPVEOIEn, c.area.PVEOI)
	}
	e.Uint32("msrs", uint32(len(flat)/2))
	e.Uint64s("msr-values", flat)
	ev := c.pending()
	saveEvent(e, &ev)
	return e.Err()
}

// pending returns the event that waits for delivery. An inner guest's event is saved in the section of Nested instead.
func (c *CPU) pending() (ev vcpu.Event) {
	if n := c.regs.Nester; n == nil || !n.InL2() {
		ev, _ = c.regs.VCPU.Pending()
	}
	return ev
}

// recallNMI turns an NMI whose injection an exit interrupted back into a pending request. Requests
// are saved with the local APIC, after the vCPU. The guest has not seen the NMI, so NMIs are not
// blocked yet.
func (c *CPU) recallNMI() {
	if c.pending().Type != vcpu.EventNMI {
		return
	}
	c.regs.Store(x86.GroupInterrupt).Interrupt.NMIBlocked = false
	c.regs.Load(x86.GroupInterrupt) // which forgets the event
	c.area.PostNMI()
}

// trim normalizes the state for saving. It drops the XSAVE components that this VM cannot enable:
// the host's processor may mark them as in use, and the destination may lack them. It also clears
// register bits that only an emulated processor lets a guest set, or that AMD's processors store
// without effect.
func (c *CPU) trim(s *x86.State) {
	allowed := c.board.Model().Policy.XCR0()
	s.XCR0 &= allowed
	if !x86.ValidXCR0(s.XCR0, allowed) {
		s.XCR0 = x86.XCR0X87
	}
	s.SFMASK &= 0xFFFF_FFFF
	for _, m := range stateMSRs {
		v := m.Field(s)
		if m.limit != nil {
			*v = m.limit(c.board.Model(), *v)
		}
	}
	h := s.XSAVE[x86.XSaveHeader:]
	have := binary.LittleEndian.Uint64(h)
	binary.LittleEndian.PutUint64(h, have&c.components())
	x86.LimitMXCSR(&s.XSAVE, c.board.MXCSR())
}

// components are the XSAVE components in which the guest may have state. A component that XCR0
// does not enable keeps its content (SDM volume 1, section 13.3 "Enabling the XSAVE Feature Set
// and XSAVE-Enabled Features"), and some processors mark all as in use, even after RESET.
func (c *CPU) components() uint64 {
	return c.board.Model().Policy.XCR0() | x86.XCR0X87 | x86.XCR0SSE
}

// Restore implements snapshot.Snapshotter.
func (c *CPU) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schemaCPU); err != nil {
		return err
	}
	s := new(x86.State)
	restoreState(d, s)
	adjust := d.Uint64("tsc-adjust")
	n := d.Uint32("msrs")
	if n > uint32(len(msr.Registers)) {
		d.Refuse("msrs", "%d registers, this build has %d", n, len(msr.Registers))
		return d.Err()
	}
	flat := make([]uint64, 2*n)
	d.Uint64s("msr-values", flat)
	ev := restoreEvent(d)
	if err := d.Done(); err != nil {
		return err
	}
	if err := c.Check(s); err != nil {
		return err
	}
	c.area.PVEOI = 0
	for i := 0; i+1 < len(flat); i += 2 {
		if err := c.restoreMSR(flat[i], flat[i+1]); err != nil {
			return err
		}
	}
	return c.enter(s, adjust, ev)
}

// restoreMSR takes a register that is not part of x86.State.
func (c *CPU) restoreMSR(number, v uint64) error {
	switch {
	case number == x86.MSRArchCapabilities:
		return c.board.FollowArchCapabilities(v)
	case number == x86.MSRKVMPVEOIEn && ValidPVEOI(c.board.Model(), v):
		c.area.PVEOI = v
	case number>>32 != 0 || c.msrs.Write(uint32(number), v) != msr.OK:
		return fmt.Errorf("%w: MSR %#x does not take %#x", snapshot.ErrField, number, v)
	}
	return nil
}

// enter gives the vCPU a state that was checked.
func (c *CPU) enter(s *x86.State, adjust uint64, ev vcpu.Event) error {
	if ev.Type == vcpu.EventNMI { // saved by a build without recallNMI
		s.Interrupt.NMIBlocked = false
	}
	if err := c.regs.VCPU.Load(x86.GroupAll, s); err != nil {
		return err
	}
	c.area.TSCAdjust = adjust
	c.area.SetGuestTSC(s.TSC, c.board.TSC())
	if ev.Type == vcpu.EventNone {
		return nil
	}
	return c.regs.VCPU.Inject(ev)
}

// Check refuses a state that would harm the host when loaded: XRSTOR of a bad image faults in the
// host.
func (c *CPU) Check(s *x86.State) error {
	h := s.XSAVE[x86.XSaveHeader:x86.XSaveLegacy]
	have := binary.LittleEndian.Uint64(h)
	mxcsr := binary.LittleEndian.Uint32(s.XSAVE[x86.XSaveMXCSR:])
	switch {
	case !x86.ValidXCR0(s.XCR0, c.board.Model().Policy.XCR0()), have&^c.components() != 0:
		return fmt.Errorf("%w: XCR0 %#x with XSTATE_BV %#x; this VM has components %#x",
			snapshot.ErrField, s.XCR0, have, c.components())
	case mxcsr&x86.MXCSRMM&^c.board.MXCSR() != 0:
		return fmt.Errorf("%w: MXCSR %#x has bit 17 (misaligned SSE mode), which this host's processor lacks", snapshot.ErrField, mxcsr)
	case mxcsr&^c.board.MXCSR() != 0:
		return fmt.Errorf("%w: MXCSR %#x has bits that this host's processor lacks: %#x", snapshot.ErrField, mxcsr, mxcsr&^c.board.MXCSR())
	case s.Activity > x86.ActivityShutdown, s.CPL > 3, s.XSS != 0:
		return fmt.Errorf("%w: activity %d, CPL %d, XSS %#x", snapshot.ErrField, s.Activity, s.CPL, s.XSS)
	}
	for _, b := range h[8:] {
		if b != 0 {
			return fmt.Errorf("%w: the XSAVE header has reserved bits or the compacted form", snapshot.ErrField)
		}
	}
	return c.checkMSRs(s)
}

// checkMSRs refuses MSR values for which WRMSR would fault, since the backend would fault in the
// host when it loads them. It first clears bits without meaning: the upper half of SFMASK, the
// noncanonical bits of the SYSENTER registers (32 bits wide on AMD), and the DEBUGCTL bits that
// earlier builds accepted on AMD-V.
func (c *CPU) checkMSRs(s *x86.State) error {
	s.SFMASK &= 0xFFFF_FFFF
	s.DebugCtl = validDebugCtl(c.board.Model(), s.DebugCtl)
	s.SysenterESP, s.SysenterEIP = canonical(c.board.Model(), s.SysenterESP), canonical(c.board.Model(), s.SysenterEIP)
	for _, m := range stateMSRs {
		if v := *m.Field(s); !m.Takes(c.board.Model(), v) {
			return fmt.Errorf("%w: MSR %s does not take %#x", snapshot.ErrField, msr.Name(m.number), v)
		}
	}
	return nil
}

func saveEvent(e *snapshot.Encoder, ev *vcpu.Event) {
	e.Uint8("event-type", uint8(ev.Type))
	e.Uint8("event-vector", ev.Vector)
	e.Bool("event-has-error", ev.HasError)
	e.Uint32("event-error", ev.ErrorCode)
	e.Uint64("event-cr2", ev.CR2)
	e.Uint8("event-length", ev.Len)
}

func restoreEvent(d *snapshot.Decoder) vcpu.Event {
	return vcpu.Event{
		Type:      vcpu.EventType(d.Uint8("event-type")),
		Vector:    d.Uint8("event-vector"),
		HasError:  d.Bool("event-has-error"),
		ErrorCode: d.Uint32("event-error"),
		CR2:       d.Uint64("event-cr2"),
		Len:       d.Uint8("event-length"),
	}
}
