package vcpu

// Share is a VM's share of the host's CPUs.
type Share struct {
	Weight     uint32 // of each vCPU against other guests; 100 is usual
	CapPercent uint32 // of one CPU, for the whole VM; 0 is no cap
	VCPUs      uint32 // that have equal parts of the cap
}
