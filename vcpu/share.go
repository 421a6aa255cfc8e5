package vcpu

// Share is what a vCPU gets of the host's CPUs.
type Share struct {
	Weight         uint32 // of each vCPU against other guests; 100 is usual
	CapPercent     uint32 // of one CPU, for the whole VM; 0 is no cap
	ReservePercent uint32 // of one CPU, which the whole VM is guaranteed
	VCPUs          uint32 // that have equal parts of the cap and of the reservation
	Pin            uint32 // the only CPU on which it runs, counted from 1 among those that run guests; 0 is any
}
