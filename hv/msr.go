package hv

import (
	"fmt"

	"ringo/hv/cpuid"
	"ringo/hv/msr"
	"ringo/hv/state"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// readMSR handles RDMSR; Run completes it with Data.
func (c *cpu) readMSR(e *vcpu.Exit) bool {
	v, r := c.readRegister(e.MSR)
	if r != msr.OK {
		var ok bool
		if v, ok = c.excuse(e, r); !ok {
			return c.survives(c.emul.RaiseGP(e))
		}
	}
	e.Data = v
	return true
}

// writeMSR handles WRMSR; Run steps over it.
func (c *cpu) writeMSR(e *vcpu.Exit) bool {
	if r := c.writeRegister(e.MSR, e.Data); r != msr.OK {
		if _, ok := c.excuse(e, r); !ok {
			return c.survives(c.emul.RaiseGP(e))
		}
	}
	return true
}

// excuse reports whether a failed access completes nevertheless, and with which value. It logs the access
// at a limited rate, unless the register is a probed one.
func (c *cpu) excuse(e *vcpu.Exit, r msr.Result) (v uint64, ok bool) {
	b := c.board
	counter, outcome := &b.refused, "refused, #GP"
	if r == msr.Unknown {
		if v, ok := msr.Probed(e.MSR); ok && b.vm.version.ProbedMSRs {
			return v, true
		}
		counter, outcome, ok = &b.unknown, "no such register, #GP", b.vm.cfg.IgnoreMSRs
		if ok {
			outcome = "no such register, ignored"
		}
	}
	write := e.Kind == vcpu.KindWRMSR
	if count, log := counter.Note(e.MSR, write); log {
		access := fmt.Sprintf("RDMSR %#x", e.MSR)
		if write {
			access = fmt.Sprintf("WRMSR %#x = %#x", e.MSR, e.Data)
		}
		b.vm.host.Log("VM %s: vCPU %d: %s: %s (%d times), at RIP %#x", b.vm.Name(), c.id, access, outcome, count, c.area.RIP)
	}
	return 0, ok
}

func (c *cpu) readRegister(number uint32) (uint64, msr.Result) {
	if msr.IsX2APIC(number) || apic.IsSynthetic(c.area, number) {
		v, ok := c.lapic.ReadMSR(number)
		return v, okOrFault(ok)
	}
	if h := c.board.machine.HyperV(); h != nil && h.Has(number) {
		v, ok := h.ReadMSR(c.id, number)
		return v, okOrFault(ok)
	}
	if v, r, known := c.readNestedMSR(number); known {
		return v, r
	}
	v, r := c.msrs.Read(number)
	if r != msr.IsLive {
		return v, r
	}
	if !c.board.has(number) {
		return 0, msr.Unknown
	}
	switch number {
	case x86.MSRArchCapabilities:
		v, ok := c.board.policy.ArchCapabilities()
		return v, okOrFault(ok)
	case x86.MSRPredCmd, x86.MSRFlushCmd:
		return 0, msr.Fault // write-only
	case x86.MSRVirtSpecCtrl:
		return c.store(x86.GroupMSR).SpecCtrl & x86.SpecCtrlSSBD, msr.OK
	case x86.MSRTSC:
		return c.area.GuestTSC(c.board.tsc()), msr.OK
	case x86.MSRTSCAdjust:
		return c.area.TSCAdjust, msr.OK
	case x86.MSRKVMPVEOIEn:
		return c.area.PVEOI, msr.OK
	case x86.MSRAPICBase, x86.MSRTSCDeadline:
		v, ok := c.lapic.ReadMSR(number)
		return v, okOrFault(ok)
	}
	if s := state.FindMSR(number); s != nil {
		return *s.Field(c.store(s.Group)), msr.OK
	}
	v, ok := c.board.machine.Clock().ReadMSR(c.id, number)
	return v, okOrFault(ok)
}

func (c *cpu) writeRegister(number uint32, v uint64) msr.Result {
	if msr.IsX2APIC(number) || apic.IsSynthetic(c.area, number) {
		return okOrFault(c.lapic.WriteMSR(number, v))
	}
	if h := c.board.machine.HyperV(); h != nil && h.Has(number) {
		return okOrFault(h.WriteMSR(c.id, number, v))
	}
	if r, known := c.writeNestedMSR(number, v); known {
		return r
	}
	if r := c.msrs.Write(number, v); r != msr.IsLive {
		return r
	}
	if !c.board.has(number) {
		return msr.Unknown
	}
	switch number {
	case x86.MSRArchCapabilities:
		return msr.Fault
	case x86.MSRPredCmd, x86.MSRFlushCmd:
		// Backends pass these through if the processor has them, so this processor does not.
		return okOrFault(v&^1 == 0)
	case x86.MSRVirtSpecCtrl:
		return c.writeVirtSpecCtrl(v)
	case x86.MSRTSC:
		return okOrFault(c.moveTSC(v - c.area.GuestTSC(c.board.tsc())))
	case x86.MSRTSCAdjust:
		return okOrFault(c.moveTSC(v - c.area.TSCAdjust))
	case x86.MSRKVMPVEOIEn:
		if !state.ValidPVEOI(c.board.model(), v) {
			return msr.Fault
		}
		c.area.PVEOI = v
		return msr.OK
	case x86.MSRAPICBase:
		return c.writeAPICBase(v)
	case x86.MSRTSCDeadline:
		return okOrFault(c.lapic.WriteMSR(number, v))
	case x86.MSREFER:
		return c.writeEFER(v)
	}
	if s := state.FindMSR(number); s != nil {
		if !s.Takes(c.board.model(), v) {
			return msr.Fault
		}
		*s.Field(c.store(s.Group)) = v
		c.load(s.Group)
		return msr.OK
	}
	return okOrFault(c.board.machine.Clock().WriteMSR(c.id, number, v))
}

// model returns the CPU model that the guest sees now; a restore may change the policy.
func (b *board) model() state.Model { return state.Model{Policy: b.policy, CR4: b.cr4} }

// has reports whether this guest has an optional register.
func (b *board) has(number uint32) bool {
	switch number {
	case x86.MSRArchCapabilities:
		return b.policy.Has("arch_capabilities")
	case x86.MSRSpecCtrl:
		return b.policy.SpecCtrlBits() != 0
	case x86.MSRPredCmd:
		return b.policy.HasBarrier()
	case x86.MSRFlushCmd:
		return b.policy.Has("flush_l1d")
	case x86.MSRVirtSpecCtrl:
		return b.policy.HasVirtual()
	case x86.MSRKVMPVEOIEn:
		return b.policy.HasPVEOI()
	}
	return true
}

// writeVirtSpecCtrl writes the only bit of VIRT_SPEC_CTRL. It is kept in SPEC_CTRL of the vCPU's
// state, so that it migrates with the guest.
func (c *cpu) writeVirtSpecCtrl(v uint64) msr.Result {
	if v&^x86.SpecCtrlSSBD != 0 {
		return msr.Fault
	}
	s := c.store(x86.GroupMSR)
	s.SpecCtrl = s.SpecCtrl&^x86.SpecCtrlSSBD | v
	c.load(x86.GroupMSR)
	return msr.OK
}

// writeAPICBase logs why a guest cannot relocate its local APIC: the stage-2 table, which all vCPUs
// share, maps the page at the default address.
func (c *cpu) writeAPICBase(v uint64) msr.Result {
	const page = x86.CR3MaskLong
	ok := c.lapic.WriteMSR(x86.MSRAPICBase, v)
	if b := c.board; !ok && v&page != x86.APICBaseDefault && v>>b.policy.PhysAddrBits() == 0 && !b.apicMoved.Swap(true) {
		b.vm.host.Log("VM %s: vCPU %d: WRMSR APIC_BASE = %#x: the local APIC stays at %#x, #GP",
			b.vm.Name(), c.id, v, uint64(x86.APICBaseDefault))
	}
	return okOrFault(ok)
}

func okOrFault(ok bool) msr.Result {
	if ok {
		return msr.OK
	}
	return msr.Fault
}

// moveTSC moves the guest's TSC by delta, which accumulates in IA32_TSC_ADJUST (SDM volume 3B,
// section 18.17.3 "Time-Stamp Counter Adjustment"). Clocks and timers based on the TSC are adjusted
// too.
func (c *cpu) moveTSC(delta uint64) bool {
	c.area.TSCAdjust += delta
	c.area.TSCOffset += delta
	apic.OffsetChanged(c.area, c.board.tsc())
	if h := c.board.machine.HyperV(); h != nil {
		h.TSCMoved(c.id)
	}
	return c.board.machine.Clock().Update(c.id) == nil
}

// writeEFER checks what WRMSR to EFER checks (APM volume 2, section 3.1.7
// "Extended Feature Enable Register (EFER)"). LMA follows LME and CR0.PG and
// is not changed by a write.
func (c *cpu) writeEFER(v uint64) msr.Result {
	s := c.store(x86.GroupCR)
	if v&^c.board.efer != 0 || s.CR0&x86.CR0PG != 0 && (v^s.EFER)&x86.EFERLME != 0 {
		return msr.Fault
	}
	s.EFER = v&^x86.EFERLMA | s.EFER&x86.EFERLMA
	c.load(x86.GroupCR)
	return msr.OK
}

// validEFER returns the bits that the guest may write to EFER.
func validEFER(policy *cpuid.Policy) uint64 {
	v := uint64(x86.EFERSCE)
	for _, f := range []struct {
		name string
		bits uint64
	}{
		{"lm", x86.EFERLME | x86.EFERLMA},
		{"svm", x86.EFERSVME},
		{"nx", x86.EFERNXE},
		{"fxsr_opt", x86.EFERFFXSR},
		{"autoibrs", x86.EFERIBRS},
	} {
		if policy.Has(f.name) {
			v |= f.bits
		}
	}
	return v
}
