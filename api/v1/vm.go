package v1

import "time"

// States of a VM.
const (
	StateCreated = "created" // not started yet
	StateRunning = "running"
	StatePaused  = "paused"
	StateStopped = "stopped"
	StateCrashed = "crashed" // kept as it was, for inspection
)

// Actions on a VM, as the last word of POST /v1/vms/NAME/ACTION.
const (
	ActionStart    = "start"
	ActionShutdown = "shutdown" // the guest turns itself off, if it listens
	ActionStop     = "stop"     // at once; the guest may lose data
	ActionReset    = "reset"
	ActionPause    = "pause"
	ActionResume   = "resume"
	ActionNMI      = "nmi"
)

// VM is a virtual machine.
type VM struct {
	Name        string          `json:"name"`
	ID          string          `json:"id,omitempty" doc:"stays through renames and migrations; a path takes id:ID in place of the name. Absent until the upgrade to 0.5 is final"`
	FormerNames []string        `json:"former-names,omitempty" doc:"the names that it has had, the oldest first"`
	Claim       VMClaim         `json:"claim,omitzero" doc:"which backups and replicas without an ID are its own; absent if it has always had an ID"`
	Version     string          `json:"version" doc:"for If-Match; changes with the definition and the state"`
	State       string          `json:"state" enum:"created,running,paused,stopped,crashed,unknown" doc:"unknown only in the list of a cluster, if the node does not answer"`
	Status      VMStatus        `json:"status,omitzero" required:"false" doc:"one state and one reason, to show to people; absent from nodes of release 0.4 or earlier"`
	Reason      string          `json:"reason,omitempty" doc:"why it is off or paused"`
	Failure     string          `json:"failure,omitempty" doc:"why its last start has failed; absent once it has started"`
	Warnings    []string        `json:"warnings,omitempty" doc:"only in the answer to a new or changed definition: what will keep the VM from starting"`
	Waiting     string          `json:"waiting,omitempty" doc:"which disk the VM waits for, and why; or: waiting for memory"`
	Reverting   bool            `json:"reverting,omitempty" doc:"it is being reverted to a snapshot"`
	Uptime      float64         `json:"uptime" doc:"seconds since it was started, also if that was on another node; 0 while it is off"`
	Starts      uint64          `json:"starts" doc:"number of starts"`
	RestartAt   *time.Time      `json:"restart-at,omitempty" doc:"time of the next automatic restart"`
	Storage     uint64          `json:"storage,omitempty" doc:"bytes of the volumes that its disks write to"`
	Held        uint64          `json:"held,omitempty" doc:"bytes of memory still held by earlier runs that did not stop in time"`
	Definition  Definition      `json:"definition"`
	Next        *Definition     `json:"next,omitempty" doc:"a changed definition that is not fully in effect; it applies at the next start"`
	Pending     []PendingChange `json:"pending,omitempty" doc:"the differences between next and definition"`
	Addresses   []string        `json:"addresses,omitempty" doc:"the guest's IP addresses, as its agent reports them"`
	Load        Load            `json:"load"`
	Protected   bool            `json:"protected,omitempty" doc:"an HA VM, which the cluster places"`
	Usual       float64         `json:"usual,omitempty" doc:"percent of one CPU that it used over the last ten minutes"`
	LastBackup  time.Time       `json:"last-backup,omitzero" doc:"when its last good backup by a job began"`
	// The next three fields refer to the same job as LastBackup.
	BackupDamaged   bool      `json:"backup-damaged,omitempty" doc:"that backup has since been found damaged"`
	LastVerified    time.Time `json:"last-verified,omitzero" doc:"when that job has last read back data of its backups"`
	VerifiedPercent int       `json:"verified-percent,omitempty" doc:"how much of the current pass over all their data was done then"`
	Barred          []string  `json:"barred,omitempty" doc:"incompatible nodes: they lack CPU features that the guest has seen, until it is stopped and started"`

	Hibernated   bool `json:"hibernated,omitempty" doc:"it is stopped, and its next start resumes it from its saved memory"`
	AgentAnswers bool `json:"agent-answers,omitempty" doc:"the guest's agent has answered its last poll"`

	FaultTolerance *FaultTolerance `json:"fault-tolerance,omitempty" doc:"of a fault-tolerant VM that is on"`
	Restore        *LiveRestore    `json:"restore,omitempty" doc:"present until a live restore has filled its disks"`

	Leased []string `json:"leased,omitempty" doc:"the addresses that the guest uses on NAT networks, as the node has seen them"`

	Node        string `json:"node,omitempty" doc:"in the list of a cluster, and in the details: its node; absent for an HA VM that is off"`
	Incoming    bool   `json:"incoming,omitempty" doc:"this is the copy on the destination of a migration that is not committed"`
	MigratingTo string `json:"migrating-to,omitempty" doc:"the destination of its migration, from the switchover on"`
}

// LiveRestore describes the restore of a VM that can run already.
type LiveRestore struct {
	Target  string `json:"target"`
	Backup  string `json:"backup" doc:"its ID"`
	Percent int    `json:"percent" doc:"how much of the VM's volumes no longer needs the backup"`
}

// Latest is the definition that was last given: Next if there is one.
func (v *VM) Latest() *Definition {
	if v.Next != nil {
		return v.Next
	}
	return &v.Definition
}

// WaitsForDisk reports whether Waiting names a disk.
func (v *VM) WaitsForDisk() bool { return v.Waiting != "" && v.Waiting != WaitingForMemory }

// VMDetails is a VM with what only its own page needs.
type VMDetails struct {
	VM
	Report string        `json:"report,omitempty" doc:"registers and code at the crash of a VM that was kept"`
	Disks  []DiskTraffic `json:"disks" doc:"in the order of the definition"`
	NICs   []NICTraffic  `json:"nics" doc:"in the order of the definition"`
	CPU    CPUTime       `json:"cpu"`
	Guest  *Guest        `json:"guest,omitempty" doc:"what its guest agent reports, once a minute"`

	MissingCertificates []string `json:"missing-certificates,omitempty" doc:"Microsoft's certificates of 2023 that its Secure Boot lacks"`

	AlsoOn        []string `json:"also-on,omitempty" doc:"other nodes that have a VM of this name: a twin, or a namesake"`
	Unrecoverable string   `json:"unrecoverable,omitempty" doc:"of a VM without HA whose node does not answer: why no other node can take it over"`
}

// EnrollCertificates is the body of POST /v1/vms/NAME/enroll-certificates.
type EnrollCertificates struct {
	DryRun bool `json:"dry-run,omitempty" doc:"only say which would be enrolled"`
}

// Enrollment is the answer to EnrollCertificates.
type Enrollment struct {
	Certificates []string `json:"certificates,omitempty" doc:"those that were missing"`
}

// CPUTime is a VM's CPU use since its last start.
type CPUTime struct {
	Guest float64           `json:"guest" doc:"seconds inside the guest"`
	Host  float64           `json:"host" doc:"seconds that the host has spent on its behalf"`
	Exits map[string]uint64 `json:"exits" doc:"number of VM exits, by reason"`

	ReflectedExits uint64 `json:"reflected-exits,omitempty" doc:"with nested: exits of inner guests that went to the VM's own hypervisor"`
	ShadowFaults   uint64 `json:"shadow-faults,omitempty" doc:"with nested: faults on the shadow page tables of inner guests"`
}

// Clone is the body of POST /v1/vms/NAME/clone.
type Clone struct {
	Name     string `json:"name" maxLength:"63" doc:"name of the new VM"`
	KeepTPM  bool   `json:"keep-tpm,omitempty" doc:"copy the TPM with its identity and keys. Default: the clone gets a new TPM"`
	Snapshot string `json:"snapshot,omitempty" maxLength:"63" doc:"clone this snapshot, without its memory. Default: the VM as it is"`
	Pool     string `json:"pool,omitempty" maxLength:"63" doc:"the pool of the new volumes. Default: those of the originals"`
	Linked   bool   `json:"linked,omitempty" doc:"of a template: share its data instead of copying it"`
	To       string `json:"to,omitempty" maxLength:"255" doc:"the clone's node, as for a migration; pool is then one of that node. Default: the original's"`
	Networks Names  `json:"networks,omitempty" doc:"with to: that node's networks for the NICs, as for a migration"`
	Decrypt  bool   `json:"decrypt,omitempty" doc:"allow data of an encrypted pool to be stored in plaintext"`
}

// Conversion is the body of PUT /v1/vms/NAME/template.
type Conversion struct {
	Template bool `json:"template" doc:"true makes the VM a template, false makes the template a VM"`
}

// DiskMove is the body of POST /v1/vms/NAME/disks/N/move. It has one of Volume, SAN and Device.
type DiskMove struct {
	Volume       string `json:"volume,omitempty" maxLength:"255" doc:"POOL/NAME of a volume to create"`
	SAN          string `json:"san,omitempty" maxLength:"255" doc:"a LUN, as SAN/NUMBER"`
	Device       string `json:"device,omitempty" maxLength:"255" doc:"a disk of the machine, or a partition"`
	Erase        bool   `json:"erase,omitempty" doc:"allow a LUN or device that holds data, which is destroyed"`
	DeleteSource bool   `json:"delete-source,omitempty" doc:"move the source volume to the trash afterwards"`
	Decrypt      bool   `json:"decrypt,omitempty" doc:"allow data of an encrypted pool to be stored in plaintext"`
}

// StorageMove is the body of POST /v1/vms/NAME/move-storage.
type StorageMove struct {
	Pool         string `json:"pool" minLength:"1" maxLength:"63" pattern:"^[^/]+$" doc:"the pool for all volumes of the VM, and for their snapshots"`
	DeleteSource bool   `json:"delete-source,omitempty" doc:"move the source volumes to the trash afterwards"`
	Decrypt      bool   `json:"decrypt,omitempty" doc:"allow data of an encrypted pool to be stored in plaintext"`
}

// Move is the body of POST /v1/vms/NAME/move.
type Move struct {
	To       string  `json:"to" maxLength:"255" doc:"address of the other node: HOST or HOST:PORT"`
	Downtime float64 `json:"downtime,omitempty" minimum:"0" maximum:"3600" doc:"longest downtime in seconds. Default: 0.1"`
	Limit    uint64  `json:"limit,omitempty" doc:"bandwidth limit in bytes a second while the guest runs. Default: none"`
	Check    bool    `json:"check,omitempty" doc:"only run the precheck"`
	PostCopy bool    `json:"post-copy,omitempty" doc:"if pre-copy does not converge, switch over and fetch the remaining memory afterwards; until then the loss of either node crashes the VM"`

	Pools    Names `json:"pools,omitempty" doc:"the other node's pools for local volumes and snapshots: FROM=TO, or a name for all others. Default: the same names"`
	Networks Names `json:"networks,omitempty" doc:"the other node's networks for the NICs, likewise"`
	Decrypt  bool  `json:"decrypt,omitempty" doc:"allow data of an encrypted pool to be stored in plaintext"`
}

// DiskTraffic counts what the guest asked of a disk since the last start.
type DiskTraffic struct {
	Reads        uint64 `json:"reads"`
	Writes       uint64 `json:"writes"`
	BytesRead    uint64 `json:"bytes-read"`
	BytesWritten uint64 `json:"bytes-written"`
	Failed       uint64 `json:"failed,omitempty" doc:"requests for which the guest got an error"`
	Retried      uint64 `json:"retried,omitempty" doc:"failed tries of requests that were held instead"`
	LastError    string `json:"last-error,omitempty" doc:"why the last of either kind has failed"`
}

// NICTraffic counts the frames of a NIC since the last start.
type NICTraffic struct {
	MAC           string `json:"mac"`
	Sent          uint64 `json:"sent" doc:"frames"`
	Received      uint64 `json:"received" doc:"frames"`
	Dropped       uint64 `json:"dropped" doc:"frames"`
	BytesSent     uint64 `json:"bytes-sent"`
	BytesReceived uint64 `json:"bytes-received"`
	Drops         Drops  `json:"drops,omitzero" doc:"dropped, by reason"`

	Firewall *NICFirewall `json:"firewall,omitempty" doc:"absent if no firewall group applies to it"`
}

// MemorySize is the body of PUT /v1/vms/NAME/memory.
type MemorySize struct {
	Size uint64 `json:"size" doc:"bytes of RAM that the guest is asked to have: a multiple of 2 MiB, from memory to memory-max"`
}
