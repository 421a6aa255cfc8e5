package hyperv

// The MSRs of Config.StableTSC.
const (
	msrReenlightenment = 0x4000_0106
	msrTSCEmulation    = 0x4000_0107
	msrEmulationStatus = 0x4000_0108
	msrInvariantTSC    = 0x4000_0118
)

// Bits of those MSRs.
const (
	// The vector, the enable bit and the target vCPU of the notification.
	reenlightenmentBits = 0xFF | 1<<16 | 0xFFFF_FFFF<<32
	emulationEnabled    = 1 << 0
	exposeInvariantTSC  = 1 << 0
)

// stableTSC holds the MSRs by which a nested hypervisor asks to hear of a new TSC frequency. Hyper-V gives its own guests
// the reference TSC page only if it finds them. The frequency never changes here, so the interrupt never comes, and the
// TSC is never emulated.
type stableTSC struct {
	reenlightenment, emulation, invariant uint64
}

func isStableTSC(msr uint32) bool {
	return msr >= msrReenlightenment && msr <= msrEmulationStatus || msr == msrInvariantTSC
}

func (s *stableTSC) read(msr uint32) uint64 {
	switch msr {
	case msrReenlightenment:
		return s.reenlightenment
	case msrTSCEmulation:
		return s.emulation
	case msrInvariantTSC:
		return s.invariant
	}
	return 0 // no emulation is in progress
}

// write reports whether the value is valid.
func (s *stableTSC) write(msr uint32, v uint64) bool {
	switch msr {
	case msrReenlightenment:
		s.reenlightenment = v & reenlightenmentBits
	case msrTSCEmulation:
		s.emulation = v & emulationEnabled
	case msrInvariantTSC:
		// Only a reset takes the promise back.
		if v&^exposeInvariantTSC != 0 || v < s.invariant {
			return false
		}
		s.invariant = v
	default:
		return v == 0 // a guest can only end an emulation
	}
	return true
}
