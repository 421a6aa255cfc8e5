package v1

import "time"

// DeltaType is the media type of the disks of an Export.
const DeltaType = "application/vnd.ringo.delta"

// BackupSnapshot is the prefix of the name of each snapshot that an Export
// takes. The snapshot's owner follows it.
const BackupSnapshot = "backup+"

// NewExport is the body of POST /v1/vms/NAME/exports.
type NewExport struct {
	Owner     string      `json:"owner,omitempty" pattern:"^[a-z0-9]{4}$" doc:"the owner that keeps the snapshot as the base of the next backup; earlier exports of this owner and VM end. Default: the snapshot is deleted with the export"`
	Key       string      `json:"key,omitempty" maxLength:"128" doc:"a secret that stands for an owner, and whose snapshots no other client can name; the node deletes those that are neither base nor resume. The role export needs it instead of owner"`
	Resume    SnapshotRef `json:"resume,omitzero" doc:"export this snapshot of the owner instead of a new one"`
	Base      SnapshotRef `json:"base,omitzero" doc:"an earlier snapshot of the owner, to compare with"`
	Skip      []int       `json:"skip,omitempty" maxItems:"64" doc:"numbers of disks to leave out"`
	SkipNamed []string    `json:"skip-named,omitempty" maxItems:"64" doc:"volumes, LUNs and devices of disks to leave out"`
	Snapshot  string      `json:"snapshot,omitempty" maxLength:"63" doc:"export this snapshot that a user or a schedule has taken; not with owner, key, resume or base"`

	Checkpoint NewCheckpoint `json:"checkpoint,omitzero" doc:"with key: the snapshot is a checkpoint, which expires. The node then deletes the key's other checkpoints only if it has the base"`
}

// ExportBases is the body of POST /v1/vms/NAME/export-bases.
type ExportBases struct {
	Key   string   `json:"key" minLength:"1" maxLength:"128" doc:"as for an export"`
	Prune bool     `json:"prune,omitempty" doc:"delete the key's snapshots, except those in keep"`
	Keep  []string `json:"keep,omitempty" maxItems:"8" doc:"names of snapshots"`
}

// ExportSource is the answer to ExportBases.
type ExportSource struct {
	Snapshots []SnapshotRef `json:"snapshots" doc:"those of the key, the oldest first"`
	Running   bool          `json:"running" doc:"the VM is on, or its cluster is about to start it"`
	Identity  VMIdentity    `json:"identity,omitzero"`
}

// SnapshotRef names a snapshot of an Export.
type SnapshotRef struct {
	Name string `json:"name" maxLength:"63"`
	ID   string `json:"id" maxLength:"63" doc:"distinguishes the snapshot from others of the same name"`
}

// Export is a VM at one instant, open for reading. It ends after two minutes without a request.
type Export struct {
	ID         string       `json:"id"`
	Made       time.Time    `json:"made"`
	Origin     string       `json:"origin" doc:"the node's cluster, or the node"`
	Node       string       `json:"node,omitempty" doc:"in a cluster: the member that has the export, even after the VM has migrated"`
	Identity   VMIdentity   `json:"identity,omitzero"`
	Snapshot   SnapshotRef  `json:"snapshot,omitzero" doc:"absent if the VM writes to no volume"`
	Resumable  bool         `json:"resumable" doc:"all disks are in the snapshot"`
	Text       string       `json:"text" doc:"the definition in effect, as in ringo.yaml"`
	Definition Definition   `json:"definition" doc:"the definition with its defaults, its UUID and its MAC addresses"`
	NVRAM      []byte       `json:"nvram,omitempty" doc:"UEFI variables, clock offset, and the TPM with its secrets"`
	Protection *Protect     `json:"protection,omitempty" doc:"protection of an HA VM"`
	Disks      []ExportDisk `json:"disks"`
	Omitted    []string     `json:"omitted,omitempty" doc:"what the VM uses and the export lacks"`
	Firewall   []string     `json:"firewall,omitempty" doc:"the firewall groups that the VM has by its tags"`

	NetworkNames [][]string `json:"network-names,omitempty" doc:"for each renamed network of the VM: its present name, and then its former ones"`
}

// ExportDisk is a disk as the guest sees it.
type ExportDisk struct {
	Number    int    `json:"number" doc:"in the definition, from 0"`
	Source    string `json:"source" doc:"such as: volume main/web"`
	Size      uint64 `json:"size" doc:"bytes"`
	Sector    uint32 `json:"sector" doc:"bytes"`
	Extent    uint64 `json:"extent,omitempty" doc:"granularity of the changes since the base, in bytes; absent if they are unknown"`
	Was       *int   `json:"was,omitempty" doc:"with extent: the disk's number in the base"`
	NoChanges string `json:"no-changes,omitempty" doc:"why the changes are unknown, if a base was named"`
}

// RestoreVM is the body of POST /v1/restores.
type RestoreVM struct {
	Name      string          `json:"name" maxLength:"63"`
	Text      string          `json:"text" doc:"the definition, as in ringo.yaml"`
	NVRAM     []byte          `json:"nvram,omitempty" doc:"the NVRAM of an export"`
	Identity  VMIdentity      `json:"identity,omitzero" doc:"the identity of an export. A new VM gets it, unless the cluster has a VM with that ID. Default: a new ID"`
	Check     bool            `json:"check,omitempty" doc:"only check the request, before the volumes are uploaded"`
	Replace   bool            `json:"replace,omitempty" doc:"replace the stopped VM of that name, whose volumes go to the trash"`
	Volumes   []RestoreVolume `json:"volumes,omitempty" maxItems:"64" doc:"with check: the volumes that will be uploaded"`
	Keep      []string        `json:"keep,omitempty" maxItems:"64" doc:"with replace: volumes of that VM that do not go to the trash, since the backup does not have them"`
	DisksOnly bool            `json:"disks-only,omitempty" doc:"with replace: that VM keeps its NVRAM. With check alone: only the volumes are checked"`
	// DiscardTPM need not be set to restore an earlier state of the VM's own
	// TPM.
	DiscardTPM bool `json:"discard-tpm,omitempty" doc:"with replace: discard that VM's TPM permanently if the backup has another or none; without this such a VM is refused"`
}

// RestoreVolume is a volume that a restore will make.
type RestoreVolume struct {
	Name   string `json:"name" maxLength:"127" doc:"POOL/NAME"`
	Sector uint32 `json:"sector" doc:"bytes, of the disk that was exported"`
}

// SnapshotSupport reports whether a VM can have snapshots.
type SnapshotSupport struct {
	Possible bool   `json:"possible"`
	Why      string `json:"why,omitempty" doc:"why the request would be refused"`
	Orphans  int    `json:"orphans,omitempty" doc:"snapshots of earlier VMs of this name, which it can adopt"`
	MaxName  int    `json:"max-name" doc:"the most characters of a snapshot's name: letters, digits, dots, dashes and underscores, the first a letter or digit"`
}

// ClusterConfiguration is a cluster's configuration, apart from its nodes' settings.
type ClusterConfiguration struct {
	Name          string        `json:"name"`
	QuorumDisk    string        `json:"quorum-disk,omitempty"`
	PreferredSite string        `json:"preferred-site,omitempty"`
	Failover      int           `json:"failover,omitempty"`
	AutoBalance   bool          `json:"auto-balance,omitempty"`
	VMs           []ProtectedVM `json:"vms" doc:"sorted by name"`
}

// ProtectedVM is an HA VM of a ClusterConfiguration.
type ProtectedVM struct {
	Name       string  `json:"name"`
	Text       string  `json:"text" doc:"the definition, as in ringo.yaml"`
	Protection Protect `json:"protection"`
}
