package hv

import (
	"encoding/binary"
	"fmt"

	"ringo/hv/msr"
	"ringo/hv/vcpu"
	"ringo/snapshot"
	"ringo/x86"
)

var schemaCPU = snapshot.Schema{Name: "vcpu", Version: 1}

// cpuState is the snapshot.Snapshotter of a vCPU. The local APIC is saved as a device.
type cpuState cpu

// name is the instance's name in a snapshot.
func (c *cpu) name() string { return fmt.Sprintf("vcpu%d", c.id) }

// Schema implements snapshot.Snapshotter.
func (c *cpuState) Schema() snapshot.Schema { return schemaCPU }

// Save implements snapshot.Snapshotter.
func (c *cpuState) Save(e *snapshot.Encoder) error {
	c.state.PDPTE = [4]uint64{} // AMD-V keeps none: the receiver reads them
	c.recallNMI()
	s := (*cpu)(c).store(x86.GroupAll)
	s.TSC = c.area.GuestTSC(c.board.tsc())
	c.trim(s)
	saveState(e, s)
	e.Uint64("tsc-adjust", c.area.TSCAdjust)
	values := c.msrs.Values()
	flat := make([]uint64, 0, 2*len(values))
	for _, v := range values {
		flat = append(flat, uint64(v.Number), v.Value)
	}
	if v, ok := c.board.policy.ArchCapabilities(); ok {
		values = append(values, msr.Value{Number: x86.MSRArchCapabilities, Value: v})
		flat = append(flat, x86.MSRArchCapabilities, v)
	}
	e.Uint32("msrs", uint32(len(values)))
	e.Uint64s("msr-values", flat)
	ev, _ := c.v.Pending()
	saveEvent(e, &ev)
	return e.Err()
}

// recallNMI turns an NMI whose injection an exit interrupted back into a pending request. Requests
// are saved with the local APIC, after the vCPU. The guest has not seen the NMI, so NMIs are not
// blocked yet.
func (c *cpuState) recallNMI() {
	if ev, _ := c.v.Pending(); ev.Type != vcpu.EventNMI {
		return
	}
	(*cpu)(c).store(x86.GroupInterrupt).Interrupt.NMIBlocked = false
	(*cpu)(c).load(x86.GroupInterrupt) // which forgets the event
	c.area.PostNMI()
}

// trim normalizes the state for saving. It drops the XSAVE components that this VM cannot enable:
// the host's processor may mark them as in use, and the destination may lack them. It also clears
// register bits that only an emulated processor lets a guest set, or that AMD's processors store
// without effect.
func (c *cpuState) trim(s *x86.State) {
	if s.XCR0 &= c.board.policy.XCR0(); !x86.ValidXCR0(s.XCR0, c.board.policy.XCR0()) {
		s.XCR0 = x86.XCR0X87
	}
	s.SFMASK &= 0xFFFF_FFFF
	for _, m := range stateMSRs {
		if v := m.field(s); m.limit != nil {
			*v = m.limit((*cpu)(c), *v)
		}
	}
	h := s.XSAVE[x86.XSaveHeader:]
	have := binary.LittleEndian.Uint64(h)
	binary.LittleEndian.PutUint64(h, have&c.components())
	x86.LimitMXCSR(&s.XSAVE, c.mxcsr())
}

// components are the XSAVE components in which the guest may have state. A component that XCR0
// does not enable keeps its content (SDM volume 1, section 13.3 "Enabling the XSAVE Feature Set
// and XSAVE-Enabled Features"), and some processors mark all as in use, even after RESET.
func (c *cpuState) components() uint64 {
	return c.board.policy.XCR0() | x86.XCR0X87 | x86.XCR0SSE
}

// mxcsr are the bits of MXCSR that this host's processor has.
func (c *cpuState) mxcsr() uint32 { return c.board.vm.host.Backend.Caps().MXCSR }

// Restore implements snapshot.Snapshotter.
func (c *cpuState) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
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
	if err := c.check(s); err != nil {
		return err
	}
	for i := 0; i+1 < len(flat); i += 2 {
		if flat[i] == x86.MSRArchCapabilities {
			if err := (*machineState)(c.board).followArchCapabilities(flat[i+1]); err != nil {
				return err
			}
			continue
		}
		if flat[i]>>32 != 0 || c.msrs.Write(uint32(flat[i]), flat[i+1]) != msr.OK {
			return fmt.Errorf("%w: MSR %#x does not take %#x", snapshot.ErrField, flat[i], flat[i+1])
		}
	}
	return c.enter(s, adjust, ev)
}

// enter gives the vCPU a state that was checked.
func (c *cpuState) enter(s *x86.State, adjust uint64, ev vcpu.Event) error {
	if ev.Type == vcpu.EventNMI { // saved by a build without recallNMI
		s.Interrupt.NMIBlocked = false
	}
	if err := c.v.Load(x86.GroupAll, s); err != nil {
		return err
	}
	c.area.TSCAdjust = adjust
	c.area.SetGuestTSC(s.TSC, c.board.tsc())
	if ev.Type == vcpu.EventNone {
		return nil
	}
	return c.v.Inject(ev)
}

// check refuses a state that would harm the host when loaded: XRSTOR of a bad image faults in the
// host.
func (c *cpuState) check(s *x86.State) error {
	h := s.XSAVE[x86.XSaveHeader:x86.XSaveLegacy]
	have := binary.LittleEndian.Uint64(h)
	mxcsr := binary.LittleEndian.Uint32(s.XSAVE[x86.XSaveMXCSR:])
	switch {
	case !x86.ValidXCR0(s.XCR0, c.board.policy.XCR0()), have&^c.components() != 0:
		return fmt.Errorf("%w: XCR0 %#x with XSTATE_BV %#x; this VM has components %#x",
			snapshot.ErrField, s.XCR0, have, c.components())
	case mxcsr&x86.MXCSRMM&^c.mxcsr() != 0:
		return fmt.Errorf("%w: MXCSR %#x has bit 17 (misaligned SSE mode), which this host's processor lacks", snapshot.ErrField, mxcsr)
	case mxcsr&^c.mxcsr() != 0:
		return fmt.Errorf("%w: MXCSR %#x has bits that this host's processor lacks: %#x", snapshot.ErrField, mxcsr, mxcsr&^c.mxcsr())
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
func (c *cpuState) checkMSRs(s *x86.State) error {
	s.SFMASK &= 0xFFFF_FFFF
	s.DebugCtl = validDebugCtl((*cpu)(c), s.DebugCtl)
	s.SysenterESP, s.SysenterEIP = canonical((*cpu)(c), s.SysenterESP), canonical((*cpu)(c), s.SysenterEIP)
	for _, m := range stateMSRs {
		if v := *m.field(s); !m.takes((*cpu)(c), v) {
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
