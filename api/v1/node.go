package v1

import "time"

// Node is one machine.
type Node struct {
	Name      string    `json:"name" doc:"the node's name, from ringo.yaml"`
	Version   string    `json:"version" doc:"for If-Match on a restart or power-off; changes with each boot"`
	Software  string    `json:"software" doc:"version of Ringo"`
	Level     string    `json:"level,omitempty" doc:"the release whose formats and features it uses, such as 0.3; absent up to that release"`
	CanGoBack bool      `json:"can-go-back,omitempty" doc:"its upgrade is not final, so it can be updated to the release in level"`
	Slot      string    `json:"slot,omitempty" doc:"the boot slot that is running: a or b"`
	Time      time.Time `json:"time" doc:"the node's clock"`
	Uptime    float64   `json:"uptime" doc:"seconds since the node has started"`
	Machine   Machine   `json:"machine"`
	Memory    Memory    `json:"memory"`
	Load      Load      `json:"load"`
	Health    Health    `json:"health"`
	Links     []Link    `json:"links,omitempty" doc:"links to the other nodes of its cluster"`
	Moves     []Moving  `json:"moves,omitempty" doc:"running live migrations from this node"`

	TasksChanged time.Time `json:"tasks-changed,omitzero" required:"false" doc:"when a task has last begun, progressed or ended; absent before the first"`

	// HostMemory is what Ringo itself uses.
	HostMemory HostMemory `json:"host-memory,omitzero"`
	// Own is all that the node uses for itself, of which HostMemory has the heap.
	Own        OwnLoad    `json:"own,omitzero" required:"false" doc:"what Ringo and its driver VMs use; absent up to release 0.4"`
	CPUReserve CPUReserve `json:"cpu-reserve,omitzero" required:"false" doc:"absent up to release 0.4"`
	// WWPNs are for the zoning and the host mapping of a SAN.
	WWPNs        []string `json:"wwpns,omitempty" doc:"the WWPNs and SAS addresses of the node's own adapter ports"`
	NewVMMachine string   `json:"new-vm-machine,omitempty" doc:"the machine version that new VMs get; absent while the node or a member of its cluster has none after ringo-3"`
	// UploadFormats is left out by a node that takes only raw and qcow2 files.
	UploadFormats Names `json:"upload-formats,omitempty" doc:"the image formats and compressions that the node converts in an upload; if absent, raw and qcow2 only"`

	Update *RollingUpdate `json:"update,omitempty" doc:"the rolling update that it coordinates now"`

	UPS string `json:"ups,omitempty" doc:"the state of its UPS, in words"`

	Stateless bool `json:"stateless,omitempty" doc:"the node has no node.state: changes last until it restarts, and it can be installed"`
	Adopted   bool `json:"adopted,omitempty" doc:"it has booted without a bundle, and is not installed yet"`

	SingleBootDisk bool `json:"single-boot-disk,omitempty" doc:"it is installed on one disk, which POST /v1/node/boot-disk can mirror"`

	Image     *BootImage    `json:"image,omitempty" doc:"the running image; absent unless the node has booted from a slot"`
	LiveStart *LiveStart    `json:"live-start,omitempty" doc:"absent unless a live restart has started the node"`
	NextImage *BootImage    `json:"next-image,omitempty" doc:"what the next boot tries, after an update or a change of the boot options"`
	Security  *NodeSecurity `json:"security,omitempty" doc:"absent up to release 0.4, and for users who are limited to tags"`
}

// BootImage is an image of Ringo in a boot slot.
type BootImage struct {
	Digest  string `json:"digest,omitempty" doc:"sha256: and the hash of the image's file, without a driver pack; absent until the slot has been read"`
	Options string `json:"options,omitempty" doc:"the boot options that are stored with it"`
	OnTrial bool   `json:"on-trial,omitempty" doc:"it is not the default yet"`
}

// BootOptions is the body of PUT /v1/node/boot-options.
type BootOptions struct {
	Options string `json:"options" maxLength:"1024" doc:"all stored boot options, with spaces between them, such as smt=off; empty for none"`
}

// How the secrets on a node's boot disk are protected.
const (
	SecretsPlain  = "plain"
	SecretsSealed = "sealed"
	SecretsOpen   = "key-in-plaintext"
)

// NodeSecurity says which of the optional defences a node uses.
type NodeSecurity struct {
	Signatures   string `json:"signatures" enum:"optional,required" doc:"whether an image of Ringo must be signed by the installation's CA"`
	Secrets      string `json:"secrets" enum:"plain,sealed,key-in-plaintext" doc:"sealed: the boot disk is encrypted, and needs the machine's TPM. key-in-plaintext: it is encrypted, but has its own key"`
	TPM          bool   `json:"tpm,omitempty" doc:"the machine has a TPM 2.0"`
	ConsoleLogin bool   `json:"console-login,omitempty" doc:"the consoles ask for a login"`
	Syslog       bool   `json:"syslog,omitempty" doc:"a syslog server gets the log and the audit log"`
}

// Machine describes the node's hardware.
type Machine struct {
	Model     string   `json:"model,omitempty" doc:"the server's maker and model, as its firmware names them"`
	Serial    string   `json:"serial,omitempty" doc:"its serial number"`
	Processor string   `json:"processor" doc:"the processor's name"`
	CPUs      int      `json:"cpus" doc:"logical processors"`
	GuestCPUs int      `json:"guest-cpus" doc:"the CPUs that run VMs"`
	MHz       int      `json:"mhz" doc:"TSC frequency"`
	Memory    uint64   `json:"memory" doc:"all RAM, in bytes"`
	Backend   string   `json:"backend,omitempty" doc:"the virtualization backend, such as svm; absent if VMs cannot run"`
	IOMMU     string   `json:"iommu,omitempty" doc:"the kind of IOMMU in use, or none"`
	Nested    []string `json:"nested,omitempty" doc:"what a hypervisor in a VM is offered: svm or vmx, then optional features; absent if VMs cannot be nested"`
	// Microcode is what the processor runs.
	Microcode *Microcode `json:"microcode,omitempty" doc:"the processor's microcode"`
	// Mitigations are each a name, a colon and the reason.
	Mitigations []string `json:"mitigations,omitempty" doc:"active mitigations of CPU vulnerabilities, each with its reason"`
	// NUMA are parts of the machine; nothing if there is one.
	NUMA []NUMANode `json:"numa,omitempty" doc:"NUMA nodes; absent if there is only one"`
}

// Microcode is the revision that a processor runs, and where it comes from.
type Microcode struct {
	Revision string `json:"revision" doc:"in hexadecimal digits, such as 0xa0011d1"`
	Note     string `json:"note,omitempty" doc:"the result of the microcode update in the node's bundle, if it has one"`
}

// NUMANode is such a part.
type NUMANode struct {
	CPUs     []int  `json:"cpus" doc:"numbers of its logical processors"`
	Memory   uint64 `json:"memory" doc:"its RAM, in bytes"`
	Distance []int  `json:"distance" doc:"distance to each NUMA node, in the order of the list; 10 is local"`
}

// Memory is the use of the memory for VMs, in bytes.
type Memory struct {
	Total uint64 `json:"total" doc:"for all VMs together"`
	Free  uint64 `json:"free" doc:"not reserved"`
	Held  uint64 `json:"held" doc:"held by VMs that did not stop in time"`

	Overcommit *Overcommit `json:"overcommit,omitempty" doc:"absent if the node has no swap, no memory-unbacked and no running dynamic VM"`
}

// HostMemory is the memory that Ringo itself uses, by its owners, in bytes.
type HostMemory struct {
	Used     uint64 `json:"used" doc:"by all owners"`
	Limit    uint64 `json:"limit" doc:"the limit beyond which the node takes no new work: Ringo's reserve plus the memory that no VM has reserved"`
	Borrowed uint64 `json:"borrowed" doc:"taken from the memory for VMs, because the reserve is used up"`
	VMs      uint64 `json:"vms" doc:"devices, qcow2 caches, scrollback and load history of VMs"`
	Pools    uint64 `json:"pools" doc:"extent maps and journals of pools"`
	Network  uint64 `json:"network" doc:"buffers of the node's own TCP connections"`
	API      uint64 `json:"api" doc:"connections, tasks and request bodies"`
	Other    uint64 `json:"other" doc:"definitions, log and cluster state, as measured"`
}

// Health lists a node's problems.
type Health struct {
	OK       bool     `json:"ok" doc:"there are no problems"`
	Problems []string `json:"problems" doc:"one sentence each"`
	Cluster  []string `json:"cluster,omitempty" doc:"what a rolling update waits for: problems with the node's lease, vote or quorum disk, a restart or power-off in progress, an image that is not the default yet"`
	NotReady bool     `json:"not-ready,omitempty" doc:"the node is in a cluster and cannot run its VMs now, for example without a lease"`
	Resync   *Resync  `json:"resync,omitempty" doc:"the node's disks have copies of volumes that are not current again yet"`

	Details []HealthProblem `json:"details,omitempty" doc:"the problems with their kinds, objects and severities"`
}

// Resync is the remaining work until the copies on a node's disks are current.
type Resync struct {
	Copies int    `json:"copies" doc:"number of stale copies"`
	Left   uint64 `json:"left" doc:"bytes that the running resyncs have yet to copy"`
}

// Load is the recent resource use of a VM or node.
type Load struct {
	CPU      float64 `json:"cpu" doc:"percent of one CPU; 250 is two and a half CPUs"`
	Memory   uint64  `json:"memory" doc:"bytes of RAM in use"`
	Read     float64 `json:"read" doc:"bytes a second from disks"`
	Written  float64 `json:"written" doc:"bytes a second to disks"`
	Received float64 `json:"received" doc:"bytes a second from networks"`
	Sent     float64 `json:"sent" doc:"bytes a second to networks"`
	IOPS     float64 `json:"iops,omitempty" doc:"disk reads and writes a second"`
	Latency  float64 `json:"latency,omitempty" doc:"seconds that a disk request takes, in the mean of a sample; without the wait for the VM's own limits"`

	Dynamic *DynamicMemory `json:"dynamic,omitempty" doc:"dynamic memory of a running VM, or the sum for a node"`
}

// History holds past load samples, for plots. All lists have the same length,
// and begin with the oldest sample.
type History struct {
	Step  float64           `json:"step" doc:"seconds between samples"`
	Until time.Time         `json:"until" doc:"time of the newest sample"`
	Node  Series            `json:"node" doc:"all VMs together"`
	VMs   map[string]Series `json:"vms" doc:"each VM by its name"`

	Own *OwnSeries `json:"own,omitempty" doc:"what Ringo and its driver VMs use; absent up to release 0.4"`
}

// Series is a list for each number of Load.
type Series struct {
	CPU      []float32 `json:"cpu" doc:"percent of one CPU"`
	Memory   []float32 `json:"memory" doc:"bytes of RAM in use"`
	Read     []float32 `json:"read" doc:"bytes a second from disks"`
	Written  []float32 `json:"written" doc:"bytes a second to disks"`
	Received []float32 `json:"received" doc:"bytes a second from networks"`
	Sent     []float32 `json:"sent" doc:"bytes a second to networks"`
	IOPS     []float32 `json:"iops,omitempty" doc:"disk reads and writes a second"`
	Latency  []float32 `json:"latency,omitempty" doc:"seconds that a disk request takes"`

	Dynamic *DynamicSeries `json:"dynamic,omitempty" doc:"absent if no sample had dynamic memory"`
}

// LogEntry is a line of the node's log, or a report of several lines.
type LogEntry struct {
	Seq     uint64    `json:"seq" doc:"counts entries from 0"`
	Time    time.Time `json:"time"`
	Level   string    `json:"level" enum:"debug,info,warn,error"`
	Text    string    `json:"text" doc:"plain text; line feeds are its only control characters"`
	Audit   bool      `json:"audit,omitempty" doc:"it repeats an entry of the audit log"`
	VMID    string    `json:"vm-id,omitempty" doc:"the ID of the VM that it is about; absent once the entry is only in the stored log"`
	Repeats int       `json:"repeats,omitempty" doc:"how often the entry was repeated"`
	Boot    int       `json:"boot,omitempty" doc:"-1 for the boot before the current one, and so on"`
}

// Settings are the node's ringo.yaml with all that was changed on the node.
type Settings struct {
	Text    string `json:"text"`
	Version string `json:"version" doc:"for If-Match"`
	Warning string `json:"warning,omitempty" doc:"only in the answer to a change: what that interrupts"`
}

// NewSettings is the body of PUT /v1/settings.
type NewSettings struct {
	Text string `json:"text" maxLength:"1048576" doc:"a whole ringo.yaml; VMs that it does not have are deleted"`
}

// SettingsChange is something that another ringo.yaml changes.
type SettingsChange struct {
	Action string   `json:"action" enum:"add,change,delete"`
	Key    string   `json:"key" doc:"at the top of ringo.yaml, such as vms or node"`
	Name   string   `json:"name,omitempty" doc:"of the VM, network, pool or SAN"`
	Keys   []string `json:"keys,omitempty" doc:"the keys that change"`
}

// File is a file of the bundle that the node has booted with.
type File struct {
	Name string `json:"name"`
	Size uint64 `json:"size" doc:"bytes"`
}
