package vcpu

// Charger is a further ability of a VCPU: what Go does for its guest on other
// threads than the vCPU's own can be booked as the guest's time. A backend whose
// vCPUs are scheduled by the nucleus has it.
type Charger interface {
	// Charge adds ticks of the host's TSC to what counts for the vCPU's share
	// and its cap. It is called while the vCPU is outside Run.
	Charge(ticks uint64)
}
