package state

import (
	"ringo/hv/cpuid"
	"ringo/x86"
)

// Model is the processor that a guest sees, which limits the values of its registers.
type Model struct {
	Policy *cpuid.Policy
	CR4    uint64 // bits that the guest may set
}

// MSR is a register whose value is part of x86.State.
type MSR struct {
	number uint32
	Group  x86.Groups
	Field  func(*x86.State) *uint64
	// limit gives a value that the register takes: v itself if it can be
	// written. nil takes every value.
	limit func(c Model, v uint64) uint64
}

// Takes reports whether WRMSR of v does not fault.
func (m *MSR) Takes(c Model, v uint64) bool { return m.limit == nil || m.limit(c, v) == v }

// stateMSRs are in the order of the numbers. Backends pass most of these
// through; they are here for those that do not.
var stateMSRs = []MSR{
	{x86.MSRSysenterCS, x86.GroupSysenter, func(s *x86.State) *uint64 { return &s.SysenterCS }, nil},
	{x86.MSRSysenterESP, x86.GroupSysenter, func(s *x86.State) *uint64 { return &s.SysenterESP }, canonical},
	{x86.MSRSysenterEIP, x86.GroupSysenter, func(s *x86.State) *uint64 { return &s.SysenterEIP }, canonical},
	{x86.MSRSpecCtrl, x86.GroupMSR, func(s *x86.State) *uint64 { return &s.SpecCtrl }, validSpecCtrl},
	{x86.MSRDebugCtl, x86.GroupDR, func(s *x86.State) *uint64 { return &s.DebugCtl }, validDebugCtl},
	{x86.MSRPAT, x86.GroupMSR, func(s *x86.State) *uint64 { return &s.PAT }, validPAT},
	{x86.MSREFER, x86.GroupCR, func(s *x86.State) *uint64 { return &s.EFER }, nil},
	{x86.MSRSTAR, x86.GroupSyscall, func(s *x86.State) *uint64 { return &s.STAR }, nil},
	{x86.MSRLSTAR, x86.GroupSyscall, func(s *x86.State) *uint64 { return &s.LSTAR }, canonical},
	{x86.MSRCSTAR, x86.GroupSyscall, func(s *x86.State) *uint64 { return &s.CSTAR }, canonical},
	{x86.MSRSFMASK, x86.GroupSyscall, func(s *x86.State) *uint64 { return &s.SFMASK }, nil},
	{x86.MSRFSBase, x86.GroupSeg, func(s *x86.State) *uint64 { return &s.Seg[x86.FS].Base }, canonical},
	{x86.MSRGSBase, x86.GroupSeg, func(s *x86.State) *uint64 { return &s.Seg[x86.GS].Base }, canonical},
	{x86.MSRKernelGSBase, x86.GroupSyscall, func(s *x86.State) *uint64 { return &s.KernelGSBase }, canonical},
	{x86.MSRTSCAux, x86.GroupMSR, func(s *x86.State) *uint64 { return &s.TSCAux }, low32},
}

// FindMSR returns the register with that number, or nil if it is not part of x86.State.
func FindMSR(number uint32) *MSR {
	for i := range stateMSRs {
		if stateMSRs[i].number == number {
			return &stateMSRs[i]
		}
	}
	return nil
}

// canonical takes addresses of the width that the guest's processor has: with
// 5-level paging that is the larger one whatever CR4 says (SDM volume 3A,
// section 4.5.2).
func canonical(c Model, v uint64) uint64 {
	unused := 64 - c.linearBits()
	return uint64(int64(v<<unused) >> unused)
}

func low32(_ Model, v uint64) uint64 { return v & 0xFFFF_FFFF }

func validPAT(_ Model, v uint64) uint64 {
	if x86.ValidPAT(v) {
		return v
	}
	return x86.PATDefault
}

// validDebugCtl takes the bits that both vendors define: last branch and single
// step on branches.
func validDebugCtl(_ Model, v uint64) uint64 { return v & (x86.DebugCtlLBR | x86.DebugCtlBTF) }

// validSpecCtrl keeps the bits that CPUID names, and the bit that VIRT_SPEC_CTRL has.
func validSpecCtrl(c Model, v uint64) uint64 {
	p := c.Policy
	if v == 0 {
		return 0
	}
	if p.HasVirtual() {
		return v & (p.SpecCtrlBits() | x86.SpecCtrlSSBD)
	}
	return v & p.SpecCtrlBits()
}

// linearBits is the widest linear address of the guest's processor.
func (c Model) linearBits() uint {
	if c.CR4&x86.CR4LA57 != 0 {
		return x86.LinearBits5
	}
	return x86.LinearBits4
}

// ValidPVEOI reports whether the guest may have v in MSR_KVM_PV_EOI_EN. An address without RAM is
// taken; no flag is set there.
func ValidPVEOI(c Model, v uint64) bool {
	return c.Policy.HasPVEOI() && v&^(x86.KVMPVEOIAddress|x86.KVMPVEOIEnable) == 0
}
