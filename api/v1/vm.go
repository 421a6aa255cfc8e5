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
	Name       string          `json:"name"`
	Version    string          `json:"version" doc:"for If-Match; changes with the definition and the state"`
	State      string          `json:"state" enum:"created,running,paused,stopped,crashed,unknown" doc:"unknown only in the list of a cluster, if the node does not answer"`
	Reason     string          `json:"reason,omitempty" doc:"why it is off or paused"`
	Failure    string          `json:"failure,omitempty" doc:"why its last start has failed; absent once it has started"`
	Waiting    string          `json:"waiting,omitempty" doc:"which disk the VM waits for, and why; or: waiting for memory"`
	Reverting  bool            `json:"reverting,omitempty" doc:"it is being reverted to a snapshot"`
	Uptime     float64         `json:"uptime" doc:"seconds since it was started; 0 while it is off"`
	Starts     uint64          `json:"starts" doc:"number of starts"`
	RestartAt  *time.Time      `json:"restart-at,omitempty" doc:"time of the next automatic restart"`
	Held       uint64          `json:"held,omitempty" doc:"bytes of memory still held by earlier runs that did not stop in time"`
	Definition Definition      `json:"definition"`
	Next       *Definition     `json:"next,omitempty" doc:"a changed definition that is not fully in effect; it applies at the next start"`
	Pending    []PendingChange `json:"pending,omitempty" doc:"the differences between next and definition"`
	Addresses  []string        `json:"addresses,omitempty" doc:"the guest's IP addresses, as its agent reports them"`
	Load       Load            `json:"load"`
	Protected  bool            `json:"protected,omitempty" doc:"an HA VM, which the cluster places"`
	Usual      float64         `json:"usual,omitempty" doc:"percent of one CPU that it used over the last ten minutes"`
	LastBackup time.Time       `json:"last-backup,omitzero" doc:"when its last good backup by a job began"`
	// The next three fields refer to the same job as LastBackup.
	BackupDamaged   bool      `json:"backup-damaged,omitempty" doc:"that backup has since been found damaged"`
	LastVerified    time.Time `json:"last-verified,omitzero" doc:"when that job has last read back data of its backups"`
	VerifiedPercent int       `json:"verified-percent,omitempty" doc:"how much of the current pass over all their data was done then"`
	Barred          []string  `json:"barred,omitempty" doc:"incompatible nodes: they lack CPU features that the guest has seen, until it is stopped and started"`

	Hibernated   bool `json:"hibernated,omitempty" doc:"it is stopped, and its next start resumes it from its saved memory"`
	AgentAnswers bool `json:"agent-answers,omitempty" doc:"the guest's agent has answered its last poll"`

	FaultTolerance *FaultTolerance `json:"fault-tolerance,omitempty" doc:"of a fault-tolerant VM that is on"`

	Node        string `json:"node,omitempty" doc:"in the list of a cluster: its node; absent for an HA VM that is off"`
	Incoming    bool   `json:"incoming,omitempty" doc:"this is the copy on the destination of a migration that is not committed"`
	MigratingTo string `json:"migrating-to,omitempty" doc:"the destination of its migration, from the switchover on"`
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

// Definition is a VM's configuration, with the keys of ringo.yaml. Sizes are bytes, and start-delay is
// seconds.
type Definition struct {
	Name          string          `json:"name" maxLength:"63"`
	Tags          []string        `json:"tags,omitempty" doc:"for searches, and for roles that are limited to some VMs"`
	Notes         string          `json:"notes,omitempty" doc:"free text"`
	Template      bool            `json:"template,omitempty" doc:"a template: it does not start, and new VMs are cloned from it"`
	Machine       string          `json:"machine,omitempty" doc:"version of the virtual machine that the guest sees"`
	UUID          string          `json:"uuid,omitempty" doc:"the SMBIOS UUID. Default: a random one from machine ringo-3 on, else one derived from the name"`
	OS            string          `json:"os,omitempty" enum:"linux,windows" doc:"windows makes UEFI, NVMe, e1000e, a local clock and Hyper-V's interface the defaults"`
	Memory        uint64          `json:"memory" doc:"RAM in bytes, a multiple of 2 MiB"`
	MemoryMin     uint64          `json:"memory-min,omitempty" doc:"bytes that the node never reclaims. Default: memory"`
	MemoryMax     uint64          `json:"memory-max,omitempty" doc:"limit of hot-add in bytes. Default: memory"`
	MemoryBuffer  *int            `json:"memory-buffer,omitempty" doc:"for a dynamic VM: headroom above its demand, in percent. Default: 20"`
	MemoryWeight  int             `json:"memory-weight,omitempty" doc:"for a dynamic VM: its share when RAM is short. Default: 100"`
	MemoryGroup   string          `json:"memory-group,omitempty" doc:"for a dynamic VM: the group within which compressed pages are deduplicated"`
	VCPUs         int             `json:"vcpus,omitempty" minimum:"1" doc:"number of vCPUs"`
	VCPUsMax      int             `json:"vcpus-max,omitempty" doc:"limit of vCPU hot-add"`
	CPUWeight     int             `json:"cpu-weight,omitempty" doc:"the VM's share when CPUs are short"`
	CPUCap        int             `json:"cpu-cap,omitempty" doc:"CPU limit, in percent of one CPU; 0: no limit"`
	Firmware      string          `json:"firmware,omitempty" enum:"uefi,bios" doc:"Default: none, and the node loads the kernel directly"`
	SecureBoot    bool            `json:"secure-boot,omitempty" doc:"UEFI starts only what Microsoft's keys have signed"`
	TPM           *bool           `json:"tpm,omitempty" doc:"a TPM 2.0. Default: true when a VM for Windows with UEFI is created, else false"`
	BootOrder     []string        `json:"boot-order,omitempty" doc:"devices such as cdrom0, or all of a kind as disk, cdrom or nic. Default: the disks, then the CD drives"`
	Kernel        string          `json:"kernel,omitempty" doc:"a file of the bundle, or volume:POOL/NAME. Default: the kernel that is installed on the first disk"`
	Initrd        string          `json:"initrd,omitempty" doc:"a file of the bundle, or volume:POOL/NAME"`
	Cmdline       string          `json:"cmdline,omitempty" doc:"the kernel's command line; without a kernel it is appended to that of the disk"`
	Modules       []DefinedModule `json:"modules,omitempty" doc:"modules of a PVH or Multiboot kernel, loaded after the initrd"`
	BootProtocol  string          `json:"boot-protocol,omitempty" enum:"auto,linux,pvh,multiboot"`
	Autostart     bool            `json:"autostart" required:"false" doc:"start with the node. Default: true"`
	StartOrder    int             `json:"start-order" required:"false" doc:"VMs with a lower value start first. Default: 100"`
	StartDelay    float64         `json:"start-delay,omitempty" doc:"seconds to wait before it starts"`
	OnCrash       string          `json:"on-crash,omitempty" enum:"stop,restart,keep"`
	OnPoweroff    string          `json:"on-poweroff,omitempty" enum:"stop,restart"`
	Console       DefinedConsole  `json:"console" required:"false"`
	Clock         string          `json:"clock,omitempty" enum:"utc,local"`
	ClockOffset   string          `json:"clock-offset,omitempty" doc:"offset of a local clock from UTC until the guest sets it, such as 2h or -5h"`
	ClockPause    string          `json:"clock-pause,omitempty" enum:"catch-up,stand-still" doc:"how the guest's clocks behave during a pause"`
	CloudInit     *CloudInit      `json:"cloud-init,omitempty" doc:"cloud-init data, which the guest gets as an additional disk. Default: none"`
	CloudInitSlot int             `json:"cloud-init-slot,omitempty" doc:"PCI slot of the cloud-init disk. Default: the one after the disks"`
	Agent         bool            `json:"agent,omitempty" doc:"the guest has a port for qemu-guest-agent"`
	Vsock         bool            `json:"vsock,omitempty" doc:"enable AF_VSOCK sockets to the node"`
	CPUID         DefinedCPUID    `json:"cpuid" required:"false"`
	HyperV        *bool           `json:"hyper-v,omitempty" doc:"offer Hyper-V's interface. Default: true for Windows"`
	IgnoreMSRs    *bool           `json:"ignore-msrs,omitempty" doc:"an MSR that does not exist reads as 0 and drops writes. Needs machine ringo-4, where it is the default for Windows"`
	Nested        bool            `json:"nested,omitempty" doc:"nested virtualization: the guest can run a hypervisor. Needs machine ringo-4"`
	DebugExit     bool            `json:"debug-exit,omitempty"`
	Disks         []DefinedDisk   `json:"disks" required:"false"`
	CDROMs        []DefinedCDROM  `json:"cdroms,omitempty"`
	NICs          []DefinedNIC    `json:"nics" required:"false"`
	PCI           []DefinedPCI    `json:"pci,omitempty" doc:"PCI devices of the node that the guest drives itself"`
	USB           []DefinedUSB    `json:"usb,omitempty" doc:"USB devices of the node that the guest gets while they are plugged in"`

	MemoryHotAdd     string `json:"memory-hot-add,omitempty" enum:"auto,manual" doc:"manual: the node adds no memory by itself. Default: auto"`
	Watchdog         string `json:"watchdog,omitempty" enum:"reset,poweroff,nmi,log" doc:"adds a watchdog, with its action. Default: none"`
	Keyboard         string `json:"keyboard,omitempty" enum:"da,de,de-ch,en-gb,en-us,es,fi,fr,it,no,pt,sv" doc:"the guest's keyboard layout, for Paste on the page. Default: en-us"`
	Unattend         string `json:"unattend,omitempty" doc:"an answer file for Windows Setup and sysprep, which the guest gets in one more CD drive"`
	ShutdownTimeout  string `json:"shutdown-timeout,omitempty" doc:"how long the guest has to shut down, such as 10m. Default: 1m"`
	DeleteProtection bool   `json:"delete-protection,omitempty" doc:"neither the VM nor its disks can be deleted or replaced"`

	FaultTolerant bool   `json:"fault-tolerant,omitempty" doc:"for an HA VM: a secondary on another node continues it without a restart when its node is lost"`
	SecondarySite string `json:"secondary-site,omitempty" doc:"the site of the secondary; while the VM itself runs there, another site. Default: the VM's site"`

	SnapshotEvery string `json:"snapshot-every,omitempty" doc:"interval of scheduled disk snapshots while the VM is on, such as 1h"`
	SnapshotKeep  int    `json:"snapshot-keep,omitempty" doc:"number of scheduled snapshots to keep"`
}

// DefinedModule is a file that the kernel gets beside itself.
type DefinedModule struct {
	File    string `json:"file" doc:"a file of the bundle, or volume:POOL/NAME"`
	Cmdline string `json:"cmdline,omitempty"`
}

// CloudInit is the data for a guest's cloud-init. The three documents reach the
// guest unchanged. A document that is omitted is generated from the other
// fields.
type CloudInit struct {
	UserData          string   `json:"user-data,omitempty" doc:"a cloud-config or a script"`
	UserDataFile      string   `json:"user-data-file,omitempty" doc:"the same, from a file of the bundle"`
	MetaData          string   `json:"meta-data,omitempty"`
	MetaDataFile      string   `json:"meta-data-file,omitempty" doc:"the same, from a file of the bundle"`
	NetworkConfig     string   `json:"network-config,omitempty" doc:"version 1 or 2"`
	NetworkConfigFile string   `json:"network-config-file,omitempty" doc:"the same, from a file of the bundle"`
	InstanceName      string   `json:"instance-name,omitempty" doc:"replaces the VM's name in the instance ID and the default host name; set by a rename"`
	Hostname          string   `json:"hostname,omitempty" doc:"Default: the VM's name"`
	User              string   `json:"user,omitempty" doc:"the account that gets the keys and the password. Default: the image's user"`
	SSHKeys           []string `json:"ssh-keys,omitempty" doc:"public keys that may log in as that user"`
	Password          string   `json:"password,omitempty" doc:"password hash, as openssl passwd -6 prints it"`
	Address           []string `json:"address,omitempty" doc:"addresses of the first NIC, such as 192.168.1.7/24. Default: DHCP"`
	Gateway           []string `json:"gateway,omitempty" doc:"at most one for IPv4 and one for IPv6"`
	DNS               []string `json:"dns,omitempty" doc:"addresses of name servers"`
	Search            []string `json:"search,omitempty" doc:"DNS search domains"`
	NICAddresses      []string `json:"nic-addresses,omitempty" doc:"addresses of the other NICs by their numbers, such as 1=10.0.0.7/24 or 2=dhcp"`
}

// DefinedConsole is the console of a definition.
type DefinedConsole struct {
	Scrollback uint64 `json:"scrollback,omitempty" doc:"bytes of output that are kept"`
	Device     string `json:"device,omitempty" enum:"serial,virtio"`
}

// DefinedCPUID has a definition's changes to the CPU that the guest sees.
type DefinedCPUID struct {
	Baseline string   `json:"baseline,omitempty" enum:"host,x86-64-v2,x86-64-v3" doc:"the CPU that the guest sees on every node; host: that of its first node. Default: host, or for an HA VM the cluster's baseline"`
	Hide     []string `json:"hide,omitempty" doc:"features that the guest does not see"`
}

// DefinedDisk is a disk in a VM's definition. One of Image, Device, Volume,
// SAN, RAM and Backup names its backend.
type DefinedDisk struct {
	Image    string `json:"image,omitempty" doc:"a file of the bundle; what the guest writes is kept in RAM"`
	Device   string `json:"device,omitempty" doc:"a disk or partition of the host"`
	Volume   string `json:"volume,omitempty" doc:"POOL/NAME"`
	SAN      string `json:"san,omitempty" doc:"a LUN, as SAN/NUMBER"`
	RAM      uint64 `json:"ram,omitempty" doc:"bytes of an empty RAM disk"`
	Backup   string `json:"backup,omitempty" doc:"a read-only disk of a backup, as TARGET/VM/TIME/NUMBER"`
	Size     uint64 `json:"size,omitempty" doc:"with backup: bytes of the disk"`
	Sector   int    `json:"sector,omitempty" doc:"with backup: bytes of a sector"`
	Slot     int    `json:"slot,omitempty" doc:"PCI slot, 1 to 16. Default: by its position in the list"`
	Bus      string `json:"bus,omitempty" enum:"virtio,sata,nvme"`
	Format   string `json:"format,omitempty" enum:"auto,raw,qcow2"`
	ReadOnly bool   `json:"read-only,omitempty"`
	Serial   string `json:"serial,omitempty"`
	OnError  string `json:"on-error,omitempty" enum:"report,hold" doc:"Default: a request that lacks space is held, and other errors are reported"`

	MultiWriter bool  `json:"multi-writer,omitempty" doc:"do not reserve the LUN, so that several VMs can write to it"`
	Snapshot    *bool `json:"snapshot,omitempty" doc:"false leaves the disk out of snapshots. Default: true"`

	IOPS  int    `json:"iops,omitempty" doc:"requests a second; 0: no limit"`
	Rate  uint64 `json:"rate,omitempty" doc:"bytes a second, read and written together; 0: no limit"`
	Burst string `json:"burst,omitempty" doc:"how much unused iops and rate an idle disk may save up, as a time such as 30s. Default: 100ms"`
}

// MemorySize is the body of PUT /v1/vms/NAME/memory.
type MemorySize struct {
	Size uint64 `json:"size" doc:"bytes of RAM that the guest is asked to have: a multiple of 2 MiB, from memory to memory-max"`
}

// DefinedCDROM is a CD drive of a definition. At most one field says which medium it holds.
type DefinedCDROM struct {
	Image  string `json:"image,omitempty" doc:"a file of the bundle"`
	Device string `json:"device,omitempty" doc:"a disk or partition of the host"`
	Volume string `json:"volume,omitempty" doc:"POOL/NAME"`
	SAN    string `json:"san,omitempty" doc:"a LUN, as SAN/NUMBER"`
	Share  string `json:"share,omitempty" doc:"an ISO on a share, as SHARE/PATH"`
}

// DefinedNIC is a NIC of a definition.
type DefinedNIC struct {
	Network   string   `json:"network"`
	Slot      int      `json:"slot,omitempty" doc:"PCI slot, 17 to 24. Default: by its position in the list"`
	Model     string   `json:"model,omitempty" enum:"virtio,e1000e"`
	MAC       string   `json:"mac,omitempty" doc:"Default: derived from the VM's name"`
	VLAN      int      `json:"vlan,omitempty"`
	Addresses []string `json:"addresses,omitempty" doc:"the only IP addresses or ranges that the guest may use"`
	Isolated  bool     `json:"isolated,omitempty"`
	Rate      uint64   `json:"rate,omitempty" doc:"bytes a second each way; 0: no limit"`

	Trunk        string   `json:"trunk,omitempty" doc:"the VLANs that the guest uses with tags, such as 10,20-29; vlan is the native one"`
	ExtraMACs    []string `json:"extra-macs,omitempty" doc:"MAC addresses that the guest may use besides mac, or the one entry any"`
	Promiscuous  bool     `json:"promiscuous,omitempty" doc:"it gets copies of other NICs' frames in its VLANs"`
	Disconnected bool     `json:"disconnected,omitempty" doc:"its link is down"`

	Firewall    []string `json:"firewall,omitempty" doc:"its firewall groups, besides those that have a tag of the VM"`
	Connections int      `json:"connections,omitempty" doc:"how many its firewall tracks. Default: 16384"`
}
