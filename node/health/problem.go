package health

import "fmt"

// Problem is something that an administrator should look at. Problems with the same kind and object are one
// alert, whatever their texts.
type Problem struct {
	Kind Kind
	// Object is what has the problem, as a type and a name: "vm web", "pool tank". It is empty for the node itself.
	Object   string
	Severity Severity
	// Cluster says that the object belongs to the cluster, so that the reports of all nodes are one alert.
	Cluster bool
	Text    string // one sentence
}

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	Warning  Severity = "warning"  // VMs and their data are not affected yet
	Critical Severity = "critical" // they are, or one more fault would lose data
)

// Warningf makes a problem that is a Warning.
func Warningf(kind Kind, object, format string, args ...any) Problem {
	return Problem{Kind: kind, Object: object, Severity: Warning, Text: fmt.Sprintf(format, args...)}
}

// Criticalf makes a problem that is Critical.
func Criticalf(kind Kind, object, format string, args ...any) Problem {
	return Problem{Kind: kind, Object: object, Severity: Critical, Text: fmt.Sprintf(format, args...)}
}

// OfCluster returns the problem with Cluster set.
func (p Problem) OfCluster() Problem {
	p.Cluster = true
	return p
}

// Kind is the label of a problem in metrics and alerts.
type Kind string

// The kinds.
const (
	PoolAlmostFull  Kind = "pool-almost-full"
	PoolFull        Kind = "pool-full"
	PoolUnreachable Kind = "pool-unreachable"
	Redirected      Kind = "redirected"
	MirrorDegraded  Kind = "mirror-degraded"
	DiskWait        Kind = "disk-wait"
	DiskHealth      Kind = "disk-health"
	PathLost        Kind = "path-lost"
	ReservationLost Kind = "reservation-lost"
	FenceUnproven   Kind = "fence-unproven"
	QuorumDisk      Kind = "quorum-disk"
	Membership      Kind = "membership"
	NodeLost        Kind = "node-lost"
	Sites           Kind = "sites"
	HostMemory      Kind = "host-memory"
	NVRAM           Kind = "nvram"
	MemoryShort     Kind = "memory-short"
	MemoryWait      Kind = "memory-wait"
	MachineCheck    Kind = "machine-check"
	Swap            Kind = "swap"
	Failover        Kind = "failover" // the cluster lacks the capacity for one
	Bond            Kind = "bond"
	NoLink          Kind = "no-link"
	Snapshot        Kind = "snapshot"
	Autostart       Kind = "autostart"
	Twin            Kind = "twin"
	DriverVM        Kind = "driver-vm"
	ImageTrial      Kind = "image-trial"
	UPS             Kind = "ups"
	Shutdown        Kind = "shutdown"
	Backup          Kind = "backup"
	BackupDamaged   Kind = "backup-damaged"
	BackupTest      Kind = "backup-test"
	Replica         Kind = "replica"
	Virtualization  Kind = "virtualization"
	VMCrashed       Kind = "vm-crashed"
	MemoryHeld      Kind = "memory-held"
	Audit           Kind = "audit"
	Settings        Kind = "settings"
	Directory       Kind = "directory"
	Certificate     Kind = "certificate"
	Receiver        Kind = "receiver"
)

// Kinds lists all of them.
func Kinds() []Kind {
	return []Kind{
		ImageTrial, PoolAlmostFull, PoolFull, PoolUnreachable, Redirected, MirrorDegraded, DiskWait, DiskHealth, PathLost, ReservationLost, FenceUnproven,
		QuorumDisk, Membership, NodeLost, Sites, HostMemory, NVRAM, MemoryShort, MemoryWait, MachineCheck, Swap, Failover, Bond, NoLink, Snapshot,
		Autostart, Twin, DriverVM, UPS, Shutdown, Backup, BackupDamaged, BackupTest, Replica, Virtualization, VMCrashed, MemoryHeld, Audit, Settings, Certificate, Receiver,
	}
}
