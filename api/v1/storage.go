package v1

import "time"

// Disk is a disk of the machine, a partition of one, or a unit of a SAN that a VM has.
type Disk struct {
	Name     string   `json:"name" doc:"Linux-style disk name, or SAN/NUMBER for a LUN"`
	Stable   []string `json:"stable-names,omitempty" doc:"names for ringo.yaml that do not depend on the other disks: by partition GUID, serial number and WWN"`
	Size     uint64   `json:"size" doc:"bytes"`
	Driver   string   `json:"driver,omitempty" doc:"absent for a partition"`
	Model    string   `json:"model,omitempty"`
	Serial   string   `json:"serial,omitempty"`
	Slot     string   `json:"slot,omitempty" doc:"where the disk is plugged in; absent if that is unknown"`
	Light    bool     `json:"light,omitempty" doc:"the slot has a light that locate-disk can switch"`
	Label    string   `json:"label,omitempty" doc:"the partition's name, or why the partition table cannot be read"`
	ReadOnly bool     `json:"read-only,omitempty"`
	User     string   `json:"user,omitempty" doc:"the VM, pool or setting that uses the disk"`
	Paths    []Path   `json:"paths,omitempty" doc:"paths to a LUN"`
	IO       *IO      `json:"io,omitempty" doc:"absent for a partition or a LUN"`
	SMART    *SMART   `json:"smart,omitempty" doc:"absent if the disk has none"`

	BadBlocks uint64 `json:"bad-blocks,omitempty" doc:"wrong or unreadable blocks that pools have found on the disk and its partitions"`
}

// LocateDisk is the body of POST /v1/disks/NAME/locate.
type LocateDisk struct {
	On bool `json:"on" doc:"false switches the light off"`
}

// SANStatus holds the paths and LUNs of a SAN, as one node sees them.
type SANStatus struct {
	Name    string `json:"name"`
	Portals []Path `json:"portals" doc:"active if the node can log in there, else down"`
	LUNs    []Disk `json:"luns,omitempty" doc:"without their users"`
}

// Path is a way to a unit of a SAN.
type Path struct {
	Portal string `json:"portal" doc:"HOST:PORT"`
	State  string `json:"state" enum:"active,slower,standby,down" doc:"slower: a non-optimized path; standby: the path takes no requests"`
	Reason string `json:"reason,omitempty" doc:"why the path is down"`
}

// Pool holds volumes: on a disk or partition of the machine, or on the LUNs of a cluster pool.
type Pool struct {
	Name    string `json:"name"`
	Device  string `json:"device" doc:"its disks or LUNs, separated by commas"`
	Size    uint64 `json:"size" doc:"bytes"`
	Free    uint64 `json:"free" doc:"bytes"`
	Volumes int    `json:"volumes" doc:"number of volumes"`
	Problem string `json:"problem,omitempty" doc:"why it cannot be used"`
	Warning string `json:"warning,omitempty" doc:"warning that the pool is full or nearly full"`

	Encrypted bool  `json:"encrypted,omitempty"`
	Locked    bool  `json:"locked,omitempty" doc:"it is encrypted, and this node lacks its key"`
	SealedVMs Names `json:"sealed-vms,omitempty" doc:"this node's local VMs whose UEFI variables and TPM need its key; only once it has no volume"`

	Cluster         bool       `json:"cluster,omitempty" doc:"a cluster pool, which all nodes use"`
	Copies          int        `json:"copies,omitempty" doc:"default number of copies, which size and free assume; 0 for a plain pool"`
	DegradedVolumes int        `json:"degraded-volumes,omitempty" doc:"number of volumes that lack a current copy"`
	ResyncLeft      uint64     `json:"resync-left,omitempty" doc:"bytes that the running resyncs have yet to copy"`
	Integrity       *Integrity `json:"integrity,omitempty" doc:"absent for a plain pool"`

	// Nodes is a pointer, so that a Pool stays comparable.
	Nodes *[]PoolOnNode `json:"nodes,omitempty" doc:"in a list of the whole cluster: the nodes that have it, which is one unless it is a cluster pool"`
}

// PoolOnNode says whether a node can use a pool.
type PoolOnNode struct {
	Node    string `json:"node"`
	Problem string `json:"problem,omitempty" doc:"why this node cannot use it"`
}

// ReleaseLUN is the body of POST /v1/disks/release.
type ReleaseLUN struct {
	LUN string `json:"lun" doc:"as SAN/NUMBER, such as array/1"`
}

// NewPool is the body of POST /v1/pools/NAME/create.
type NewPool struct {
	Erase bool `json:"erase,omitempty" doc:"allow a device that holds data, which is destroyed"`
}

// Volume is a virtual disk in a pool.
type Volume struct {
	Name    string `json:"name" doc:"POOL/NAME"`
	Version string `json:"version" doc:"for If-Match"`
	Size    uint64 `json:"size" doc:"bytes that a guest sees"`
	Used    uint64 `json:"used" doc:"bytes allocated in the pool"`
	InUse   bool   `json:"in-use" doc:"open by a VM, an upload or a download"`
	// Snapshot is left out for others.
	Snapshot   bool   `json:"snapshot,omitempty" doc:"read-only part of a VM snapshot"`
	UsedBy     Names  `json:"used-by,omitempty" doc:"the VMs whose definitions name it, on or off"`
	Swap       bool   `json:"swap,omitempty" doc:"the volume is the node's swap"`
	SnapshotOf string `json:"snapshot-of,omitempty" doc:"for the part of a snapshot that has the VM's definition and memory: the present name of that VM, on any node; absent if it is gone"`
	Node       string `json:"node,omitempty" doc:"in a list of the whole cluster: the node that has its pool; absent in a cluster pool"`

	Restoring bool `json:"restoring,omitempty" doc:"a live restore has not filled it yet; deleting it is final"`

	Copies        int    `json:"copies,omitempty" doc:"configured number of copies; absent in a plain pool"`
	CurrentCopies int    `json:"current-copies,omitempty" doc:"number of current copies; for a mirrored volume, only the reachable ones"`
	Template      bool   `json:"template,omitempty" doc:"a read-only template, which can have linked clones"`
	Base          string `json:"base,omitempty" doc:"the template of a linked clone"`
	Owner         string `json:"owner,omitempty" doc:"the node that may write to it now"`
	Checksums     string `json:"checksums,omitempty" enum:"none,partial,complete" doc:"absent in a plain pool"`
	Damaged       bool   `json:"damaged,omitempty" doc:"it or a snapshot of it has a block without a sound copy"`
}

// Trashed is a deleted volume, or a volume of a plain pool as it was before a shrink, that can be restored.
type Trashed struct {
	ID      string    `json:"id" doc:"POOL/ID, for the path of a restore"`
	Name    string    `json:"name" doc:"its former POOL/NAME, with NAME cut to 52 characters"`
	Size    uint64    `json:"size" doc:"bytes that a guest sees"`
	Used    uint64    `json:"used" doc:"bytes allocated in the pool, which count as free space"`
	Shrunk  bool      `json:"shrunk" doc:"the copy from before a shrink, not a deleted volume"`
	Since   time.Time `json:"since"`
	Expires time.Time `json:"expires" doc:"expiry time; it is removed earlier if the pool needs the space"`
}

// Restore is the body of POST /v1/trash/POOL/ID/restore.
type Restore struct {
	Name string `json:"name" maxLength:"127" doc:"new POOL/NAME in the same pool; must not exist"`
}

// NewVolume is the body of POST /v1/volumes.
type NewVolume struct {
	Name   string `json:"name" maxLength:"127" doc:"POOL/NAME"`
	Size   uint64 `json:"size" minimum:"1" doc:"bytes, a multiple of the disk's sector"`
	Copies int    `json:"copies,omitempty" minimum:"0" maximum:"3" doc:"number of copies in a local or cluster pool. Default: the pool's"`
}

// VolumeChange is the body of PATCH /v1/volumes/POOL/NAME.
type VolumeChange struct {
	Size uint64 `json:"size" minimum:"1" doc:"bytes. A shrink cannot be undone in a local or cluster pool; a plain pool first copies the volume to the trash, if it has room for that"`
}

// How the file of an upload or an import is read.
const (
	FormatAuto = "auto" // by its content
	FormatRaw  = "raw"  // byte for byte, whatever it holds
)

// Import is the body of POST /v1/imports, which creates a volume from a file of
// the bundle.
type Import struct {
	Volume string `json:"volume" maxLength:"127" doc:"POOL/NAME; must not exist"`
	File   string `json:"file" maxLength:"4096" doc:"a disk image, raw or qcow2"`
	Format string `json:"format,omitempty" enum:"auto,raw" doc:"auto, the default: raw or qcow2 by the content, and other formats are refused; raw: byte for byte, whatever the file holds"`
}

// NewUpload is the body of POST /v1/uploads.
type NewUpload struct {
	Volume string `json:"volume" maxLength:"127" doc:"POOL/NAME; must not exist"`
	Size   uint64 `json:"size" minimum:"1" doc:"bytes of the file"`
	Format string `json:"format,omitempty" enum:"auto,raw" doc:"auto, the default: raw or one of the node's upload-formats by the content, and other formats are refused; raw: byte for byte, whatever the file holds"`

	Checksum string `json:"checksum,omitempty" maxLength:"135" doc:"of the file: sha1:, sha256: or sha512: and hexadecimal digits. If it differs, no volume is made"`
}

// Upload is a disk image on its way to a new volume.
type Upload struct {
	ID       string    `json:"id"`
	Volume   string    `json:"volume"`
	Size     uint64    `json:"size" doc:"bytes of the file"`
	Received uint64    `json:"received" doc:"bytes received; the offset at which to resume"`
	Format   string    `json:"format,omitempty" enum:"raw,qcow2,vmdk,vhd,vhdx,vdi" doc:"the format detected after decompression; a fixed VHD is first reported as raw"`
	Expires  time.Time `json:"expires" doc:"when the upload expires unless more data arrives"`
	Task     string    `json:"task,omitempty" doc:"the task that creates the volume, once all data has arrived"`
	Sparse   bool      `json:"sparse,omitempty" doc:"parts may be sent as application/vnd.ringo.sparse; a node that does not say so would store the records as data"`
}

const (
	// SparseType is the media type of a disk image without its holes. Package storage/sparse
	// has the format.
	SparseType = "application/vnd.ringo.sparse"
	// VolumeSizeHeader gives the volume's size in bytes, in a download of the
	// type SparseType.
	VolumeSizeHeader = "Ringo-Volume-Size"
)

// VolumeRename is the body of POST /v1/volumes/POOL/NAME/rename.
type VolumeRename struct {
	Name string `json:"name" maxLength:"127" doc:"the new name, with or without its pool"`
}

// RenamedVolume is the answer to VolumeRename.
type RenamedVolume struct {
	Name  string   `json:"name" doc:"POOL/NAME"`
	Notes []string `json:"notes,omitempty" doc:"what else was changed"`
}
