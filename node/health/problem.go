package health

import (
	"ringo/api/advice"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/vmid"
)

// Problem is something that an administrator should look at. Problems with the same kind and object are one
// alert, whatever their texts.
type Problem struct {
	Kind Kind
	// Object is what has the problem, as a type and a name: "vm web", "pool tank". It is empty for the node itself.
	Object string
	// VM is the ID of the VM that Object names. It keeps the alert the same through a rename.
	VM       vmid.ID
	Severity Severity
	// Cluster says that the object belongs to the cluster, so that the reports of all nodes are one alert.
	Cluster bool
	Text    string // one sentence
	// Advice is set if Text ends with the advice that Suggest has added.
	Advice v1.Advice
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
	return Problem{Kind: kind, Object: object, Severity: Warning, Text: advice.Sprintf(format, args...)}
}

// Criticalf makes a problem that is Critical.
func Criticalf(kind Kind, object, format string, args ...any) Problem {
	return Problem{Kind: kind, Object: object, Severity: Critical, Text: advice.Sprintf(format, args...)}
}

// Suggest returns the problem with a remedy, whose wording for the command line it appends to the text.
func (p Problem) Suggest(r errcode.Remedy) Problem {
	composed := advice.Compose(p.Text, r)
	p.Text, p.Advice = composed.Text, composed.Advice
	return p
}

// OfCluster returns the problem with Cluster set.
func (p Problem) OfCluster() Problem {
	p.Cluster = true
	return p
}

// NearLimit reports whether so much of a limit is in use that a problem of the kind Limit is due.
func NearLimit[N ~int | ~uint64](used, limit N) bool { return used > limit-limit/5 }

// Kind is the label of a problem in metrics and alerts.
type Kind string

// The kinds. docs/reference/alerts.md is generated from their comments.
const (
	PoolAlmostFull  Kind = "pool-almost-full"  // a pool is over 85 % full, or the share under it over 90 %
	PoolFull        Kind = "pool-full"         // a pool is full, or the share or LUN under it; it names the VMs that lack space
	PoolUnreachable Kind = "pool-unreachable"  // a pool, or one of its LUNs or disks, cannot be used
	PoolLocked      Kind = "pool-locked"       // the node lacks the key of an encrypted pool, or cannot store it
	UnlockMethod    Kind = "unlock-method"     // a Tang server fails its daily check, or has rotated the key of a pool
	Redirected      Kind = "redirected"        // I/O to a LUN of a cluster pool goes through another node
	MirrorDegraded  Kind = "mirror-degraded"   // a volume lacks a current copy
	DataDamaged     Kind = "data-damaged"      // a volume has blocks without a sound copy
	DiskErrors      Kind = "disk-errors"       // a disk or LUN of a pool has returned a bad block within a day
	DiskWait        Kind = "disk-wait"         // a VM waits for a disk
	DiskHealth      Kind = "disk-health"       // a disk's SMART data reports errors or wear
	DiskRemoved     Kind = "disk-removed"      // a disk has gone while it was in use, or without warning in the last 10 minutes
	DiskSlow        Kind = "disk-slow"         // a disk, or a LUN of a pool, needs 50 ms or more for each request
	Evacuation      Kind = "evacuation"        // a disk or LUN of a pool is failed by hand, or its copies cannot be moved
	PathLost        Kind = "path-lost"         // a path to a LUN is down
	Share           Kind = "share"             // a share that is in use cannot be read, or a VM lacks its CD on one
	ReservationLost Kind = "reservation-lost"  // the node has lost the reservation of a LUN
	FenceUnproven   Kind = "fence-unproven"    // I/O to a LUN waits until a lost node is provably fenced
	QuorumDisk      Kind = "quorum-disk"       // the quorum disk is not armed
	Membership      Kind = "membership"        // the node has no lease, or cannot write the cluster log
	NodeLost        Kind = "node-lost"         // a member does not answer
	HASuspended     Kind = "ha-suspended"      // HA is suspended, so VMs do not fail over
	Sites           Kind = "sites"             // the cluster would not survive the loss of a site
	Threshold       Kind = "threshold"         // a load exceeds an alert rule
	GuestFileSystem Kind = "guest-file-system" // a file system in a guest is more than 95 % full
	Limit           Kind = "limit"             // over 80 % of a limit is in use, such as the room for the cluster's state
	HostMemory      Kind = "host-memory"       // Ringo's own memory is near its limit
	NVRAM           Kind = "nvram"             // a VM's UEFI variables cannot be stored
	MemoryShort     Kind = "memory-short"      // dynamic VMs need nearly all memory of the node, or more
	MemoryWait      Kind = "memory-wait"       // a VM is waiting for memory
	MachineCheck    Kind = "machine-check"     // memory or a processor reports errors
	InternalError   Kind = "internal-error"    // Ringo has had a panic within a day, or has turned a part of itself off
	Swap            Kind = "swap"              // the swap device fails
	Failover        Kind = "failover"          // the cluster lacks the capacity for a failover
	FaultTolerance  Kind = "fault-tolerance"   // a fault-tolerant VM has no secondary that can take over
	Bond            Kind = "bond"              // some uplinks of a network are down
	NoLink          Kind = "no-link"           // all uplinks of a network are down, missing or in use by another
	NAT             Kind = "nat"               // the guests of a NAT network lack a way out, a name server or an address
	TimeServer      Kind = "time-server"       // no time server answers
	Syslog          Kind = "syslog"            // the log does not reach the syslog server
	Snapshot        Kind = "snapshot"          // a snapshot or a snapshot schedule fails
	Autostart       Kind = "autostart"         // a VM's automatic start has failed
	Twin            Kind = "twin"              // a local VM is a second copy of a VM of the cluster
	Namesake        Kind = "namesake"          // a local VM has the name of another VM of the cluster
	DriverVM        Kind = "driver-vm"         // a driver VM has failed, or all heartbeats depend on one
	BootDisk        Kind = "boot-disk"         // a node on two disks lacks one, or they differ
	ImageTrial      Kind = "image-trial"       // an updated image is still on trial after 5 minutes, so the next boot uses the old one
	Mitigation      Kind = "mitigation"        // the processor has a vulnerability against which no mitigation is in force
	Unsealed        Kind = "unsealed"          // a node that was sealed to a TPM has its key in plaintext
	UPS             Kind = "ups"               // the UPS is on battery or does not protect the node, or its server is lost
	Shutdown        Kind = "shutdown"          // the cluster is shutting down
	Backup          Kind = "backup"            // a backup fails or is overdue
	BackupDamaged   Kind = "backup-damaged"    // a backup cannot be restored
	BackupTest      Kind = "backup-test"       // the test copy of a backup does not boot
	Restore         Kind = "restore"           // a live restore meets damage, makes no progress, or cannot hold its backup
	Replica         Kind = "replica"           // a replica fails, is too old, needs a resync or has held a recovery point
	ImportSnapshot  Kind = "import-snapshot"   // a snapshot that an import has taken on vSphere cannot be removed
	Virtualization  Kind = "virtualization"    // the node cannot run VMs
	VMCrashed       Kind = "vm-crashed"        // a VM has crashed
	MemoryHeld      Kind = "memory-held"       // a VM that did not stop in time still holds its memory
	Audit           Kind = "audit"             // the audit log cannot be stored
	Settings        Kind = "settings"          // the node cannot apply the cluster's settings
	Directory       Kind = "directory"         // an LDAP server or OIDC provider cannot be asked
	Certificate     Kind = "certificate"       // a certificate expires soon, or its renewal by ACME fails
	Receiver        Kind = "receiver"          // a receiver fails; the others get this alert
)

// Kinds lists all of them.
func Kinds() []Kind {
	return []Kind{
		ImageTrial, PoolAlmostFull, PoolFull, PoolUnreachable, PoolLocked, UnlockMethod, Redirected, MirrorDegraded, DiskWait, DiskHealth, DiskRemoved, DiskSlow, Evacuation, PathLost, ReservationLost, FenceUnproven,
		QuorumDisk, Membership, NodeLost, HASuspended, Sites, Threshold, GuestFileSystem, Limit, HostMemory, NVRAM, MemoryShort, MemoryWait, MachineCheck, Swap, Failover, FaultTolerance, Bond, NoLink, TimeServer, Syslog, Snapshot,
		DataDamaged, DiskErrors, Share, BootDisk, NAT, Autostart, Twin, Namesake, DriverVM, UPS, Shutdown, Backup, BackupDamaged, BackupTest, Replica, ImportSnapshot, Virtualization, VMCrashed, MemoryHeld, Audit, Settings, Directory, Certificate, Receiver,
		Mitigation, Unsealed, InternalError, Restore,
	}
}
