package vcpu

// HypercallClockPairing asks for the time of day with the TSC at that moment (Linux
// documentation, "Linux KVM Hypercall", KVM_HC_CLOCK_PAIRING). It is the only one of
// KVM's, and the owner of the VM answers it.
const HypercallClockPairing = 9

// Results of a hypercall, as KVM defines them.
const (
	HypercallFault       = ^uint64(13) // -14, KVM_EFAULT
	HypercallUnsupported = ^uint64(94) // -95, KVM_EOPNOTSUPP

	hypercallNoSys = ^uint64(999) // -1000, KVM_ENOSYS
	hypercallPerm  = ^uint64(0)   // -1, KVM_EPERM
)

// FastHypercall is what RAX holds after hypercall number nr by code of that
// privilege level and mode; ok is false for one that is the owner's.
func FastHypercall(nr uint64, cpl uint8, mode64 bool) (rax uint64, ok bool) {
	width := HypercallRAX(^uint64(0), mode64)
	if cpl != 0 {
		return hypercallPerm & width, true
	}
	return hypercallNoSys & width, nr&width != HypercallClockPairing
}

// Hyper-V's hypercalls that the loop serves, as RCX has them with their input in registers.
const (
	HyperVSpinWait = 1<<16 | 0x08 // HvCallNotifyLongSpinWait
	HyperVSendIPI  = 1<<16 | 0x0B // HvCallSendSyntheticClusterIpi: RDX has the vector, R8 the vCPUs
)

// HyperVFlush reports whether a control value is a well-formed HvCallFlushVirtualAddressSpace or
// HvCallFlushVirtualAddressList with its input in memory, and returns the result of its success.
func HyperVFlush(control uint64) (result uint64, ok bool) {
	const space, list, repCount, repStart = 0x02, 0x03, 0xFFF << 32, 0xFFF << 48
	result = control & repCount
	return result, control == space || control&^(repCount|repStart) == list && control&repStart>>16 < result
}

// HyperVFlushSet returns the vCPUs that the input of such a call names.
func HyperVFlushSet(input *[3]uint64) uint64 {
	const allProcessors = 1 << 0
	if flags, set := input[1], input[2]; flags&allProcessors == 0 && set != 0 {
		return set
	}
	return ^uint64(0) // Windows Server 2012 means all by an empty set
}

// HypercallRAX returns v as RAX holds it: cut to 32 bits outside 64-bit mode.
func HypercallRAX(v uint64, mode64 bool) uint64 {
	if !mode64 {
		v &= 0xFFFF_FFFF
	}
	return v
}
