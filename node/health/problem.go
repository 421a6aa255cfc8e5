package health

// Problem is something that an administrator should look at.
type Problem struct {
	Kind Kind
	Text string // one sentence
}

// Kind is the label of a problem in metrics.
type Kind string

// The kinds.
const (
	PoolAlmostFull  Kind = "pool-almost-full"
	PoolFull        Kind = "pool-full"
	PoolUnreachable Kind = "pool-unreachable"
	Redirected      Kind = "redirected"
	MirrorDegraded  Kind = "mirror-degraded"
	DiskWait        Kind = "disk-wait"
	PathLost        Kind = "path-lost"
	ReservationLost Kind = "reservation-lost"
	FenceUnproven   Kind = "fence-unproven"
	QuorumDisk      Kind = "quorum-disk"
	Membership      Kind = "membership"
	Sites           Kind = "sites"
	HostMemory      Kind = "host-memory"
	NVRAM           Kind = "nvram"
	MemoryShort     Kind = "memory-short"
	MemoryWait      Kind = "memory-wait"
	Swap            Kind = "swap"
	Failover        Kind = "failover"
	Bond            Kind = "bond"
	Snapshot        Kind = "snapshot"
	Autostart       Kind = "autostart"
	Twin            Kind = "twin"
	DriverVM        Kind = "driver-vm"
	UPS             Kind = "ups"
	Shutdown        Kind = "shutdown"
)

// Kinds lists all of them.
func Kinds() []Kind {
	return []Kind{
		PoolAlmostFull, PoolFull, PoolUnreachable, Redirected, MirrorDegraded, DiskWait, PathLost, ReservationLost, FenceUnproven, QuorumDisk, Membership, Sites,
		HostMemory, NVRAM, MemoryShort, MemoryWait, Swap, Failover, Bond, Snapshot, Autostart, Twin, DriverVM, UPS, Shutdown,
	}
}
