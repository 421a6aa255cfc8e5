package apic

// This file is what Hyper-V adds to the local APIC (Hypervisor Top Level Functional Specification,
// section 10.2 "Local APIC").

import (
	"math/bits"

	"ringo/vcpu"
)

// The synthetic MSRs, which work in xAPIC and x2APIC mode.
const (
	syntheticEOI = 0x4000_0070 + iota
	syntheticICR
	syntheticTPR
)

// IsSynthetic reports whether an MSR is one of them, and the vCPU has it.
func IsSynthetic(a *vcpu.Area, msr uint32) bool {
	return msr-syntheticEOI <= syntheticTPR-syntheticEOI && a.HyperV.Load()&vcpu.HyperVAPIC != 0
}

// ReadSynthetic reads one; ok is false for #GP.
func ReadSynthetic(a *vcpu.Area, msr uint32) (v uint64, ok bool) {
	if msr == syntheticICR {
		return ICR(a), Enabled(a)
	}
	return uint64(*a.APIC.Reg(vcpu.APICTPR)), Enabled(a) && msr == syntheticTPR
}

// WriteSynthetic writes one.
func WriteSynthetic(a *vcpu.Area, msr uint32, v, now uint64) Action {
	switch {
	case !Enabled(a):
		return ActionGP
	case msr == syntheticEOI:
		return EOI(a)
	case msr == syntheticTPR:
		return SetTPR(a, uint8(v))
	case !X2APIC(a):
		Write(a, vcpu.APICICRHigh, v>>32, now)
	}
	return Write(a, vcpu.APICICR, v, now)
}

// SendToSet sends a fixed interrupt to each vCPU that has a bit in set, and reports whether the vector
// is valid. wake is as for Send.
func SendToSet(from *vcpu.Area, vector, set uint64, wake func(*vcpu.Area)) bool {
	if vector < minVector || vector > 0xFF {
		return false
	}
	vm := from.VMArea()
	for ; set != 0; set &= set - 1 {
		if t := vm.Vcpu(uint32(bits.TrailingZeros64(set))); t != nil {
			accept(t, Message{Vector: uint8(vector), Mode: DeliveryFixed}, from, wake)
		}
	}
	return true
}
