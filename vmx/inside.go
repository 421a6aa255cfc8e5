package vmx

import "ringo/vcpu"

// InsideSince implements vcpu.VCPU. Where the host's clock is not the TSC, the time of an entry
// is not known before the exit.
func (v *VCPU) InsideSince() uint64 {
	c := v.c
	if c == nil || c.active.Load() == 0 || c.features&featureTimer != 0 {
		return 0
	}
	return vcpu.InsideSince(&c.entered, &c.now)
}
