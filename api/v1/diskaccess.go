package v1

// The kinds of extents.
const (
	// ExtentsAllocated may hold data. Everything else reads as zeroes.
	ExtentsAllocated = "allocated"
	// ExtentsChanged may differ from the base of an export. That includes what the guest has discarded.
	ExtentsChanged = "changed"
)

// MaxVolumeWrite is the most bytes of data in one write to a VolumeHandle.
const MaxVolumeWrite = 1 << 20

// Extent is a range of a disk.
type Extent struct {
	Offset uint64 `json:"offset" doc:"bytes"`
	Length uint64 `json:"length" doc:"bytes"`
}

// Extents lists a disk's extents of one kind, from the requested offset up to End.
type Extents struct {
	Extents []Extent `json:"extents" doc:"in ascending order"`
	End     uint64   `json:"end" doc:"where the next request begins; the size of the disk if the list is complete"`
}

// NewCheckpoint makes the snapshot of an export a checkpoint: the base of another program's next incremental backup.
type NewCheckpoint struct {
	Keep  int    `json:"keep" minimum:"60" maximum:"31622400" doc:"seconds after which the node deletes it"`
	Notes string `json:"notes,omitempty" maxLength:"256" doc:"tells an administrator whose it is"`
}

// NewVolumeHandle is the body of POST /v1/volumes/POOL/NAME/handles.
type NewVolumeHandle struct {
	Write bool `json:"write,omitempty" doc:"allow writes"`
}

// VolumeHandle is a volume that is open for access at any offset. Nothing else can use the volume meanwhile. The handle
// ends after two minutes without a request.
type VolumeHandle struct {
	ID     string `json:"id"`
	Size   uint64 `json:"size" doc:"bytes"`
	Sector uint32 `json:"sector" doc:"the unit of writes, in bytes"`
}

// ZeroRange is the body of POST /v1/volume-handles/ID/zeroes.
type ZeroRange struct {
	Extent
	Unmap bool `json:"unmap,omitempty" doc:"the pool may release the range's space"`
}
