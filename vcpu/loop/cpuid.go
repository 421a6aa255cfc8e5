package loop

import (
	"math/bits"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// CPUIDHints remembers where in Area.CPUID a leaf was found. A hint is only
// where to look first.
type CPUIDHints [64]uint8

// CPUID answers the instruction from the Area's table, for leaf and the subleaf in RCX. It patches the bits that mirror
// CR4, XCR0 and IA32_APIC_BASE, since the table's owner does not see those registers change (SDM volume 3A, section
// 11.4.3 "Enabling or Disabling the Local APIC").
//
// It stores EBX, ECX and EDX in the Area. A backend may keep RAX elsewhere, and takes EAX from the returned entry. If
// the result is nil, Go must answer.
func CPUID(a *vcpu.Area, h *CPUIDHints, leaf uint32, cr4, xcr0 uint64) *vcpu.CPUIDEntry {
	sub := uint32(a.GPR[x86.RCX])
	e := h.hinted(a, leaf, sub)
	if e == nil {
		if e = h.search(a, leaf, sub); e == nil {
			return nil
		}
	}
	if e.Slow != 0 {
		return nil
	}
	ebx, ecx, edx := e.EBX, e.ECX, e.EDX
	switch {
	case leaf == x86.CPUIDVersion:
		ecx &^= x86.CPUID1ECXOSXSAVE
		if cr4&x86.CR4OSXSAVE != 0 {
			ecx |= x86.CPUID1ECXOSXSAVE
		}
		edx &= withAPIC(a)
	case leaf == x86.CPUIDExtFeatures:
		edx &= withAPIC(a) // AMD repeats the bit there, Intel has 0
	case leaf == x86.CPUIDFeatures && sub == 0:
		ecx &^= x86.CPUID7ECXOSPKE
		if cr4&x86.CR4PKE != 0 {
			ecx |= x86.CPUID7ECXOSPKE
		}
	case leaf == x86.CPUIDXSAVE && sub == 0:
		ebx = h.xsaveSize(a, xcr0)
	}
	a.GPR[x86.RBX] = uint64(ebx)
	a.GPR[x86.RCX] = uint64(ecx)
	a.GPR[x86.RDX] = uint64(edx)
	return e
}

// withAPIC returns a mask of all bits, without the local APIC's feature bit while the APIC is disabled.
func withAPIC(a *vcpu.Area) uint32 {
	if apic.Enabled(a) {
		return ^uint32(0)
	}
	return ^uint32(x86.CPUID1EDXAPIC)
}

// hinted gives the answer to a leaf if it is where it was found last, or nil.
func (h *CPUIDHints) hinted(a *vcpu.Area, leaf, sub uint32) *vcpu.CPUIDEntry {
	i := uint32(h[slot(leaf, sub)])
	if i >= vcpu.CPUIDEntries || i >= a.NumCPUID || !fits(&a.CPUID[i], leaf, sub) {
		return nil
	}
	return &a.CPUID[i]
}

// search finds the answer to a leaf, or nil.
func (h *CPUIDHints) search(a *vcpu.Area, leaf, sub uint32) *vcpu.CPUIDEntry {
	for i := range min(a.NumCPUID, vcpu.CPUIDEntries) {
		if fits(&a.CPUID[i], leaf, sub) {
			h[slot(leaf, sub)] = uint8(i)
			return &a.CPUID[i]
		}
	}
	return nil
}

// slot is where the hint of a leaf is.
func slot(leaf, sub uint32) uint32 { return (leaf ^ leaf>>27 ^ sub<<4) % uint32(len(CPUIDHints{})) }

func fits(e *vcpu.CPUIDEntry, leaf, sub uint32) bool {
	return e.Leaf == leaf && (e.Match == 0 || e.Subleaf == sub)
}

// xsaveSize is the size of the standard-format XSAVE area for the components
// that are enabled in XCR0 (leaf 0DH, subleaf 0, EBX). Subleaf n from 2 on
// describes component n.
func (h *CPUIDHints) xsaveSize(a *vcpu.Area, xcr0 uint64) uint32 {
	size := uint32(x86.XSaveLegacy)
	for xcr0 >>= 2; xcr0 != 0; xcr0 &= xcr0 - 1 {
		sub := uint32(bits.TrailingZeros64(xcr0)) + 2
		if e := h.search(a, x86.CPUIDXSAVE, sub); e != nil {
			size = max(size, e.EBX+e.EAX)
		}
	}
	return size
}
